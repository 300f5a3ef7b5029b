/**
 * Runs each story: a text file with faults for a simulated cluster, and the log that they must produce. `RETELL=1` writes the new
 * logs into the files. Read the differences before you commit them.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { retell } from './story.ts'

const folder = new URL('../stories/', import.meta.url)

describe('stories', () => {
  for (const name of readdirSync(folder).filter(file => file.endsWith('.txt'))) {
    test(name, () => {
      const file = new URL(name, folder)
      const text = readFileSync(file, 'utf8')
      const told = retell(text)
      if (process.env['RETELL']) writeFileSync(file, told)
      else expect(told).toBe(text)
      expect(told).not.toContain('VIOLATION')
    })
  }
})
