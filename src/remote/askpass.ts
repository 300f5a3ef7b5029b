/** Brings the questions of the ssh program to this process, so that ssh needs no terminal and no password is stored or passed on. */

import { once } from 'node:events'
import { chownSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { isExecutable } from '../system/program.ts'
import program from './askpass.pl' with { type: 'text' }
import type { Account } from './sshSettings.ts'

export interface Question {
  /** The process that asks. A jump host has an ssh process of its own. */
  readonly pid: number
  /** True for a text that needs no answer, such as the request to touch a FIDO token. */
  readonly isNotice: boolean
  readonly text: string
}

export interface Askpass {
  /** A new folder that only the account can enter. The caller removes it. */
  readonly folder: string
  /** The environment variables for ssh. */
  readonly env: Readonly<Record<string, string>>
  readonly close: () => void
}

/** The path of a socket has at most 107 bytes, and ssh reads some characters as tokens. /tmp may be mounted with noexec. */
function makeFolder({ env, home }: Account): string | undefined {
  for (const parent of [env['TMPDIR'] ?? '', '/tmp', '/var/tmp', home].filter(path => /^\/[\w./-]{0,60}$/.test(path))) {
    let folder: string | undefined
    try {
      folder = mkdtempSync(join(parent, 'tandem-ssh-'))
      writeFileSync(join(folder, 'askpass'), program, { mode: 0o700 })
      if (isExecutable(join(folder, 'askpass'))) return folder
    } catch {
      // Try the next folder.
    }
    if (folder !== undefined) rmSync(folder, { recursive: true, force: true })
  }
  return undefined
}

/**
 * Returns undefined if no folder for temporary files can be used.
 * @param files more files for the folder, by name
 * @param answer returns undefined to give no answer
 */
export async function openAskpass(
  account: Account,
  files: Readonly<Record<string, string>>,
  answer: (question: Question) => Promise<string | undefined>,
): Promise<Askpass | undefined> {
  const folder = makeFolder(account)
  if (folder === undefined) return undefined
  const server = createServer({ allowHalfOpen: true }, socket => {
    let received = ''
    socket.setEncoding('utf8').on('data', data => (received += data))
    socket.on('error', () => {}) // ssh ends the program of a notice when it is out of date
    socket.on('end', async () => {
      const [pid, kind, text] = received.split('\0')
      const line = text === undefined ? text : await answer({ pid: Number(pid), isNotice: kind === 'none', text })
      socket.end(line === undefined ? '' : `${line}\n`)
    })
  })
  await once(server.listen(join(folder, 'askpass.socket')), 'listening')
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  // The folder comes last, because root must not work in a folder of another user.
  for (const name of [...Object.keys(files), 'askpass', 'askpass.socket', '.'])
    chownSync(join(folder, name), account.uid, -1)
  const env = { SSH_ASKPASS: join(folder, 'askpass'), SSH_ASKPASS_REQUIRE: 'force' }
  return { folder, env, close: () => server.close() }
}
