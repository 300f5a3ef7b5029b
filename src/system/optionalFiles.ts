/** Files and folders that a host may lack. What cannot be read counts as missing. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export function readIfThere(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return undefined
  }
}

export const readText = (path: string): string => readIfThere(path) ?? ''

export function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder).sort()
  } catch {
    return []
  }
}

export const filesIn = (folder: string): readonly string[] => namesIn(folder).map(name => join(folder, name))
