/** Reads the JSON files of the state folder. What cannot be understood is reported, and copied before the next write replaces it. */
import { createHash } from 'node:crypto'
import { copyFile, readFile } from 'node:fs/promises'
import * as v from 'valibot'

/** Copies the file, and returns a clause that says where to. The same content gets the same name, so restarts add no copies. */
export async function keepBackup(path: string): Promise<string> {
  try {
    const hash = createHash('sha256').update(await readFile(path))
    const copy = `${path}.unread-${hash.digest('hex').slice(0, 8)}`
    await copyFile(path, copy)
    return `the file as it was is kept as ${copy}`
  } catch (error) {
    return `no copy of the file could be kept (${(error as Error).message})`
  }
}

/** Says nothing if the file is only missing. @param loss a clause that says what this node lacks without the file. */
export async function reportUnread(
  path: string,
  error: unknown,
  loss: string,
  say: (text: string) => void,
): Promise<void> {
  const { code, message } = error as NodeJS.ErrnoException
  if (code !== 'ENOENT') say(`${path} cannot be read (${message}): ${loss}; ${await keepBackup(path)}`)
}

/** Returns undefined if the file is missing or unreadable. */
export async function readStored<Schema extends v.GenericSchema>(
  path: string,
  schema: Schema,
  loss: string,
  say: (text: string) => void,
): Promise<v.InferOutput<Schema> | undefined> {
  try {
    return v.parse(schema, JSON.parse(await readFile(path, 'utf8')))
  } catch (error) {
    await reportUnread(path, error, loss, say)
    return undefined
  }
}
