/** Reads and checks stored JSON. What cannot be understood is reported, and copied before the next write replaces it. */
import { createHash } from 'node:crypto'
import { copyFileSync, existsSync, readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import * as v from 'valibot'
import { unlessThrows } from '../common/unlessThrows.ts'

export type Say = (text: string) => void

/** Copies the file, and returns a clause that says where to. The same content gets the same name, and is written only once. */
export function keepBackup(path: string): string {
  try {
    const content = readFileSync(path)
    const copy = `${path}.unread-${createHash('sha256').update(content).digest('hex').slice(0, 8)}`
    if (!existsSync(copy) || !readFileSync(copy).equals(content)) copyFileSync(path, copy)
    return `the file as it was is kept as ${copy}`
  } catch (error) {
    return `no copy of the file could be kept (${(error as Error).message})`
  }
}

const checked = <T>(schema: v.GenericSchema<unknown, T>, text: string): T => v.parse(schema, JSON.parse(text))

/** Returns undefined if the file is missing or unreadable. @param loss a clause that says what this node lacks without the file. */
export const readStored = <T>(
  path: string,
  schema: v.GenericSchema<unknown, T>,
  loss: string,
  say: Say,
): Promise<T | undefined> =>
  readFile(path, 'utf8')
    .then(text => checked(schema, text))
    .catch(error => reportUnread(path, error, loss, say))

/** As `readStored`, for a caller that cannot wait. */
export function readStoredNow<T>(
  path: string,
  schema: v.GenericSchema<unknown, T>,
  loss: string,
  say: Say,
): T | undefined {
  try {
    return checked(schema, readFileSync(path, 'utf8'))
  } catch (error) {
    return reportUnread(path, error as Error, loss, say)
  }
}

/** Undefined if the text is no JSON of that schema. For what can be learnt again, or whose caller deals with the damage. */
export function parseJson<T>(schema: v.GenericSchema<unknown, T>, text: string | undefined): T | undefined {
  return text === undefined ? undefined : unlessThrows(() => checked(schema, text))
}

function reportUnread(path: string, error: NodeJS.ErrnoException, loss: string, say: Say): undefined {
  if (error.code !== 'ENOENT') say(`${path} cannot be read (${whyUnread(error)}): ${loss}; ${keepBackup(path)}`)
}

/** The messages of the parsers quote the content, which may have keys and passwords. */
function whyUnread(error: Error): string {
  if (!v.isValiError(error)) return error instanceof SyntaxError ? 'it is not valid JSON' : error.message
  const place = v.getDotPath(error.issues[0])
  return place === null ? 'its content has the wrong form' : `${place} is missing or wrong`
}
