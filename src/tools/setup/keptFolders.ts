/** Sites and certificates follow their group by `keep::`. This file finds out whether they can, and prepares the nodes. */

import { isProblem } from '../../agents/base/results.ts'
import { readFolder, whyUnusable } from '../../agents/keep/folder.ts'
import { scan } from '../../agents/keep/scan.ts'
import { allInOrder } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import type { GroupName, NodeId } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import { megabytes } from '../../system/progress.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { withTrust } from './shell.ts'
import { printedLines, type Step, script, undoneBy, type WhyNot } from './steps.ts'

export const keptIn = (words: readonly string[]): string[] =>
  words.flatMap(word => /^keep::(.+?)\/?$/.exec(word)?.[1] ?? [])

/** Why `keep` would refuse this folder of this host. */
export async function whyNotKept(pair: Pair, path: string): Promise<WhyNot> {
  const context = {
    resource: `keep::${path}`,
    group: '' as GroupName,
    node: '' as NodeId,
    configDir: usualFolders.configDir,
  }
  const folder = readFolder([path], context as Parameters<typeof readFolder>[1])
  if (isProblem(folder)) return folder.problem
  const why = await whyUnusable(folder)
  if (why !== undefined) return why
  const size = await scan(path).catch((error: Error) => error)
  if (size instanceof Error) return size.message
  const free = `path=$1; while [ ! -e "$path" ]; do path=\${path%/*}; path=\${path:-/}; done; df -B1 --output=avail -- "$path" | tail -n 1`
  for (const [at, { remote, name }] of pair.entries()) {
    // A spare copy, a saved copy and some room; the other machine also lacks the folder itself.
    const needed = (2.5 + at) * size.bytes
    const [bytes] = await printedLines(remote, free, [path])
    if (Number(bytes) < needed) return `${name} lacks ${megabytes(needed)} of free space for the copies`
  }
  return undefined
}

async function whyNoKeyOn({ remote, name }: Machine): Promise<WhyNot> {
  const ask = `ss -Htln 'sport = 22' | grep -q . && [ -e /etc/ssh/ssh_host_ed25519_key.pub ] && sshd -T -C user=root 2>/dev/null || :`
  const settings = (await printedLines(remote, ask)).join('\n')
  if (settings === '') return `no sshd listens on port 22 of ${name}`
  const forbids =
    /^(permitrootlogin no|pubkeyauthentication no|denyusers root|forcecommand (?!none)|authenticationmethods (?!any|publickey$))/m.test(
      settings,
    ) ||
    (/^allowusers /m.test(settings) && !/^allowusers root\b/m.test(settings)) ||
    (/^allowgroups /m.test(settings) && !/^allowgroups root$/m.test(settings)) ||
    !/^authorizedkeysfile (.* )?(%h\/)?\.ssh\/authorized_keys( |$)/m.test(settings)
  return forbids ? `sshd on ${name} forbids a key of root` : undefined
}

/** Why the nodes could not deliver copies to each other. */
export const whyNoKey = async (pair: Pair): Promise<WhyNot> => (await allInOrder(pair.map(whyNoKeyOn))).find(Boolean)

const keyDir = `${usualFolders.configDir}/keep`

export const aboutKey = `Each node gets an ssh key, ${keyDir}/id_ed25519, which root's authorized_keys on the other node accepts only to replace these folders. Who has it can change what runs from there.`

/** When both machines have the files of the cluster. It may be repeated. */
export function keysStep(pair: Pair): Step[] {
  const forget = withTrust(`filter_file /root/.ssh/authorized_keys '' sed '/ tandem-keep@[^ ]*$/d'; remove ${keyDir}`)
  const lines = (): Promise<string[][]> => allInOrder(pair.map(({ remote }) => printedLines(remote, 'tandem keep key')))
  return pair.toReversed().map(({ remote, name }) => ({
    node: name,
    says: 'accept the ssh key with which the other node delivers the kept folders',
    run: async () => script(remote, 'tandem keep trust', [], { input: (await lines()).flat().join('\n') }),
    ...undoneBy(remote, forget),
  }))
}

const hasCopy = `[ -e "\${path%/*}/.\${path##*/}.keep/record.json" ]`

/** Those of the folders of which the machine has never got a copy. */
export const uncopiedOn = async ({ remote }: Machine, folders: readonly string[]): Promise<string[]> =>
  folders.length === 0 ? [] : printedLines(remote, `for path; do ${hasCopy} || echo "$path"; done`, folders)

/** `keep` replaces no files that it has not brought itself, such as those of a package. */
export function makeRoomStep({ remote, name }: Machine, folders: readonly string[], ending: string): Step {
  const each = (text: string): string => withTrust(`ending=$1; shift; for path; do ${text}; done`)
  const aside = each(`${hasCopy} || [ -z "$(ls -A "$path" 2>/dev/null)" ] || rename "$path" '' "$ending"`)
  const back = each(
    `! is_there "$path$ending" || { remove "$path"; rename "$path" "$ending" ''; }; remove "\${path%/*}/.\${path##*/}.keep"`,
  )
  return {
    node: name,
    says: `make room for the copies of ${listed(folders)}; keep what is there, with the ending ${ending}`,
    run: () => script(remote, aside, [ending, ...folders]),
    ...undoneBy(remote, back, [ending, ...folders]),
  }
}
