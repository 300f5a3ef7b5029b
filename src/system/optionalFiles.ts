/** Files and folders that a host may lack. What cannot be read counts as empty. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

export function filesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder).map(name => join(folder, name))
  } catch {
    return []
  }
}
