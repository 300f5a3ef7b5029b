/** `fence` lines against the metadata of a program that the test has written. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { messages } from './fenceMessages.ts'

describe('an own program', () => {
  function printing(text: string): string {
    const dir = mkdtempSync(join(tmpdir(), 'tandem-metadata-'))
    onTestFinished(() => rmSync(dir, { recursive: true }))
    writeFileSync(join(dir, 'fence'), `#!/bin/sh\ncat >$0.input\necho '${text}'\n`, { mode: 0o755 })
    return join(dir, 'fence')
  }

  test('needs no metadata, and is asked without its parameters', () => {
    const program = printing('<usage')
    expect(messages(`${program} plug=1`)).toEqual([`${program} prints no metadata, so its parameters are not checked`])
    expect(readFileSync(`${program}.input`, 'utf8')).toBe('action=metadata\n')
  })

  test('is not run if another user can change it', () => {
    const program = printing('')
    messages(program, 1000)
    expect(existsSync(`${program}.input`)).toBe(false)
  })

  test.each(['', '<action name="status"/><action name="on" automatic="1"/>'])(
    'is refused with the actions off %s',
    more => {
      const program = printing(`<resource-agent><actions><action name="off"/>${more}</actions></resource-agent>`)
      expect(messages(program)).toEqual([expect.stringMatching(/^error: .* cannot prove that a node is off/)])
    },
  )
})
