/** Files and folders that a host may lack. What cannot be read counts as missing. */
import { closeSync, constants, fstatSync, openSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { unlessThrows } from '../common/unlessThrows.ts'

/** Runs `read` on the open file, and closes that. The opening does not wait for the writer of a pipe. */
export const readOpened = <T>(path: string, read: (file: number) => T): T | undefined =>
  unlessThrows(() => {
    const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    try {
      return read(file)
    } finally {
      closeSync(file)
    }
  })

/** A pipe or a device counts as empty: to read it might never end. */
export const readIfThere = (path: string): string | undefined =>
  readOpened(path, file => {
    const stats = fstatSync(file)
    return stats.isFile() || stats.isDirectory() ? readFileSync(file, 'utf8') : ''
  })

export const readText = (path: string): string => readIfThere(path) ?? ''

export const namesIn = (folder: string): readonly string[] => unlessThrows(() => readdirSync(folder).sort()) ?? []

export const filesIn = (folder: string): readonly string[] => namesIn(folder).map(name => join(folder, name))
