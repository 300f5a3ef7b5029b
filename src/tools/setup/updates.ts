/** Lets apt update the packages of a service on the waiting node, which lacks the folders of the disk. bin/around-apt does the work. */
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { type NewFile, printedLines, readTexts, type Step, writeStep } from './steps.ts'

const program = '/usr/lib/tandem/bin/around-apt'
const listPath = '/var/lib/misc/tandem-stand-ins'

const hook: NewFile = {
  path: '/etc/apt/apt.conf.d/80tandem',
  mode: '644',
  text: `// Written by Tandem. On the waiting node, packages find stand-ins for the folders of the replicated disk.
DPkg::Pre-Invoke { "[ ! -x ${program} ] || ${program} before"; };
DPkg::Post-Invoke { "[ ! -x ${program} ] || ${program} after"; };
`,
}

export interface Disk {
  readonly mount: string
  readonly units: readonly string[]
  /** Each folder that is or becomes a link, with its name on the disk. */
  readonly links: readonly (readonly [string, string])[]
  /** The disk has other folders and units too, whose lines stay. */
  readonly hasMore?: boolean
}

async function linesFor({ remote }: Machine, { mount, units, links }: Disk): Promise<string[]> {
  const ids = `[ $# = 0 ] || systemctl show --value -p Id,ConsistsOf -- "$@" | tr ' ' '\\n'`
  const owners = 'for path; do stat -Lc "%a %U %G" -- "$path" 2>/dev/null || echo 755 root root; done'
  const folders = await printedLines(
    remote,
    owners,
    links.map(([path]) => path),
  )
  return [
    ...(await printedLines(remote, ids, units)).sort().map(unit => `${mount} unit ${unit}`),
    ...links.map(([, name], at) => `${mount} folder ${folders[at]} ${name}`),
  ].filter(line => !line.split(/[ /]/).includes('..'))
}

/** No step for a machine that has these lines. Those of other disks stay. */
export async function updateSteps(pair: Pair, disks: readonly Disk[]): Promise<Step[]> {
  if (disks.length === 0 || pair[0].installer !== 'apt') return []
  const lines = (await Promise.all(disks.map(disk => linesFor(pair[0], disk)))).flat()
  const steps: Step[] = []
  for (const { remote } of pair.toReversed()) {
    const [hookNow, listNow] = await readTexts(remote, [hook.path, listPath])
    const others = (listNow?.match(/.+/g) ?? []).filter(
      line => !disks.some(({ mount, hasMore }) => !hasMore && line.startsWith(`${mount} `)),
    )
    const text = [...new Set([...others, ...lines])].sort().join('\n').concat('\n')
    const before = new Map([
      [hook.path, hookNow],
      [listPath, listNow],
    ])
    const says = `let apt update the service while this node waits, by ${hook.path}`
    if (hookNow !== hook.text || listNow !== text)
      steps.push(writeStep(remote, says, () => [{ path: listPath, text, mode: '644' }, hook], before))
  }
  return steps
}
