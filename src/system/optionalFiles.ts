/** Files and folders that a host may lack. What cannot be read counts as missing. */
import { closeSync, constants, fstatSync, openSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { unlessThrows } from '../common/unlessThrows.ts'

/** A pipe or a device counts as empty: to read it might never end. */
export function readIfThere(path: string): string | undefined {
  try {
    const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    try {
      const stats = fstatSync(file)
      return stats.isFile() || stats.isDirectory() ? readFileSync(file, 'utf8') : ''
    } finally {
      closeSync(file)
    }
  } catch {
    return undefined
  }
}

export const readText = (path: string): string => readIfThere(path) ?? ''

export const namesIn = (folder: string): readonly string[] => unlessThrows(() => readdirSync(folder).sort()) ?? []

export const filesIn = (folder: string): readonly string[] => namesIn(folder).map(name => join(folder, name))
