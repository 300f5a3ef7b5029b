/** What the builder may not name as the Node.js of a package. `npm run suite -- deb` builds and installs one. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { inspectNode } from '../../scripts/privateNode.mjs'
import { needs } from '../needs.ts'

const folder = mkdtempSync(join(tmpdir(), 'tandem-private-node-'))
afterAll(() => rmSync(folder, { recursive: true }))
const wrapper = join(folder, 'wrapper')
writeFileSync(wrapper, `#!/bin/sh\nexec ${process.execPath} "$@"\n`, { mode: 0o755 })

describe('with readelf', needs('binutils'), () => {
  test.each([
    [
      'a missing file',
      join(folder, 'none'),
      /does not exist; give --node the program bin\/node of an unpacked archive/,
    ],
    ['a folder', folder, /is not a compiled program/],
    ['a script that starts Node.js', wrapper, /is not a compiled program/],
    ['a program that needs other libraries', '/bin/bash', /is not self-contained: it needs libtinfo/],
    ['another program', '/bin/true', /is not a Node\.js/],
  ])('%s is refused', (_, path, why) => {
    expect(() => inspectNode(path)).toThrow(why)
  })

  test('it reads the facts of a Node.js that it cannot run', () => {
    const bytes = readFileSync(process.execPath)
    bytes.writeUInt16LE(183, 18)
    writeFileSync(join(folder, 'arm'), bytes)
    expect(inspectNode(join(folder, 'arm'))).toMatchObject({
      version: process.versions.node,
      processor: { deb: 'arm64', rpm: 'aarch64' },
      depends: expect.arrayContaining([expect.stringMatching(/^libc6 \(>= 2\.\d+\)$/), 'libstdc++6']),
      licence: undefined,
    })
    expect(() => inspectNode(process.execPath, wrapper)).toThrow('is not the licence of Node.js')
  })

  test('libatomic, which the archives of Node.js 26 need, is no reason for a refusal', needs('gcc'), () => {
    const program = join(folder, 'atomic')
    const words = ['-x', 'c', '-', '-o', program, '-Wl,--no-as-needed', '-latomic']
    execFileSync('gcc', words, { input: 'int main() {}' })
    expect(() => inspectNode(program)).toThrow(/is not a Node\.js/)
  })
})
