/** Finds out without a write whether a file could be replaced, so that an idle node does not wear out a flash card. */
import { constants } from 'node:fs'
import { access, lstat, open, statfs } from 'node:fs/promises'
import { dirname } from 'node:path'

const leastFreeBytes = 1_048_576
const leastFreeFiles = 16

/**
 * True if the file has this text, and its disk answers and has room. False means "not sure": only a write can tell. As a write
 * would, it waits for a disk that hangs.
 */
export async function seemsWritable(path: string, text: string): Promise<boolean> {
  try {
    await access(dirname(path), constants.W_OK)
    const { bavail, bsize, files, ffree } = await statfs(path)
    if (bavail * bsize < leastFreeBytes || (files > 0 && ffree < leastFreeFiles)) return false
    const isInTheWay = await lstat(`${path}.new`).catch(() => undefined)
    if (isInTheWay || (await readAsWriter(path)) !== text) return false
    await readFromDisk(path)
    return true
  } catch {
    return false
  }
}

/** The file is there. With O_CREAT, the kernel waits for a frozen file system all the same. */
async function readAsWriter(path: string): Promise<string> {
  const file = await open(path, constants.O_RDWR | constants.O_CREAT, 0o600)
  return file.readFile('utf8').finally(() => file.close())
}

const blockBytes = 4_096
const buffer = Buffer.allocUnsafeSlow(2 * blockBytes)
/** The kernel wants an aligned address, and Node.js does not tell that of a buffer. So it is found by trying. */
let offset = 0

/** Reads past the cache. File systems that cannot do that, such as tmpfs, have no disk that could hang. */
async function readFromDisk(path: string): Promise<void> {
  const unlessUnfit = (error: NodeJS.ErrnoException): undefined => {
    if (error.code !== 'EINVAL') throw error
  }
  const file = await open(path, constants.O_RDONLY | constants.O_DIRECT).catch(unlessUnfit)
  try {
    while (file && offset < blockBytes && !(await file.read(buffer, offset, blockBytes, 0).catch(unlessUnfit)))
      offset += 8
  } finally {
    await file?.close()
  }
}
