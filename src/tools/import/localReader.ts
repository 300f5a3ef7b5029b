/** Reads the files of keepalived on this machine. */
import { readdirSync, statSync } from 'node:fs'
import { mostFileBytes } from '../../config/limits.ts'
import { hostFacts } from '../../files/readFiles.ts'
import { readBytes } from '../../system/readBytes.ts'
import type { FileRead, Reader } from './model.ts'

function readFile(path: string, isOnNode: boolean): FileRead {
  const found = readBytes(path, mostFileBytes)
  if (found.is === 'read') return { is: 'read', bytes: found.bytes, isExecutable: (found.stats.mode & 0o111) !== 0 }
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

export function localReader(isOnNode: boolean): Reader {
  const host = hostFacts('/', () => undefined, '')
  return {
    isOnNode,
    file: async path => readFile(path, isOnNode),
    list: async folder => list(folder),
    program: async name => ({
      owned: host.programAt!(name),
      fault: name.startsWith('/') ? host.programFault!(name) : undefined,
    }),
    hasUser: async name => host.hasUser!(name),
  }
}
