/** Reads the files of keepalived on this machine. */
import { readdirSync, realpathSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { usualFolders } from '../../common/folders.ts'
import { mostFileBytes } from '../../config/limits.ts'
import { hostFacts } from '../../files/readFiles.ts'
import { readBytes } from '../../system/readBytes.ts'
import type { FileRead, Reader } from './model.ts'

/** Whether a folder above the file keeps other users out, and is not above the new files too. */
function isShutAway(file: string, to: string): boolean {
  for (
    let folder = dirname(realpathSync(file));
    folder !== '/' && !`${resolve(to)}/`.startsWith(`${folder}/`);
    folder = dirname(folder)
  )
    if ((statSync(folder).mode & 0o001) === 0) return true
  return false
}

function readFile(path: string, isOnNode: boolean, to: string): FileRead {
  const found = readBytes(path, mostFileBytes)
  if (found.is === 'read') {
    const { mode } = found.stats
    const isPrivate = (mode & 0o004) === 0 || isShutAway(path, to)
    return { is: 'read', bytes: found.bytes, isExecutable: (mode & 0o111) !== 0, isPrivate }
  }
  // In a copy, a link may lead to a file that only the node has.
  if (found.is === 'dead link' && !isOnNode) return { is: 'unreadable', why: found.why }
  if (found.is !== 'unreadable') return { is: 'missing' }
  try {
    if (statSync(path).isDirectory()) return { is: 'folder' }
  } catch (error) {
    // A pattern such as */vrrp.conf also leads through files.
    if ((error as NodeJS.ErrnoException).code === 'ENOTDIR') return { is: 'missing' }
  }
  return { is: 'unreadable', why: found.why }
}

function list(folder: string): readonly string[] | string {
  try {
    return readdirSync(folder)
  } catch (error) {
    const { code = String(error) } = error as NodeJS.ErrnoException
    return code === 'ENOENT' || code === 'ENOTDIR' ? [] : code === 'EACCES' ? 'permission denied' : code
  }
}

/** @param to the folder for Tandem's files */
export function localReader(isOnNode: boolean, to: string = usualFolders.configDir): Reader {
  const host = hostFacts('/', () => undefined, '')
  return {
    isOnNode,
    file: async path => readFile(path, isOnNode, to),
    list: async folder => list(folder),
    program: async name => ({
      owned: host.programAt!(name),
      fault: name.startsWith('/') ? host.programFault!(name) : undefined,
    }),
    hasUser: async name => host.hasUser!(name),
  }
}
