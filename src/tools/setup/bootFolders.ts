/** What a service needs in places that a boot empties, such as /run and /dev/shm. The boot of the other machine must make it too. */
import { posix } from 'node:path'
import { listed } from '../../common/words.ts'
import type { Folder } from './folders.ts'
import type { Pair } from './networks.ts'
import { missingOn } from './serviceSettings.ts'
import { shell } from './shell.ts'
import { filesStep, printedLines, readTexts, type Step, valuesOf } from './steps.ts'
import type { Survey } from './survey.ts'

export interface ForBoot {
  /** The files of /etc/tmpfiles.d that this host has for them. */
  readonly files: readonly string[]
  /** For the folders that this host makes otherwise, as in rc.local. */
  readonly steps: readonly Step[]
  readonly warnings: readonly string[]
}

const ownRules = '/etc/tmpfiles.d/tandem-folders.conf'

const isEmptied = (path: string): boolean => /^\/(run(?!\/lock$)|dev\/shm|tmp|var\/tmp)\/./.test(path)

export async function planBoot(
  [here, there]: Pair,
  { ofRoot }: Survey,
  folders: readonly Folder[],
  files: readonly string[],
): Promise<ForBoot> {
  const inMemory = (path: string): boolean =>
    !/^\/(dev|run|tmp)(\/|$)/.test(path) && folders.some(one => one.path === path && /^(tmp|ram)fs$/.test(one.type))
  const isFleeting = (path: string): boolean => isEmptied(path) || inMemory(posix.dirname(path))
  const fleeting = folders.filter(({ path }) => isFleeting(path))
  const input = [...fleeting.map(({ path }) => path), ...files.filter(isEmptied)].map(path => `${path}\n`).join('')
  const units = ofRoot.filter(path => path.includes('/systemd/system/'))
  const lines =
    input === '' ? [] : await printedLines(here.remote, shell('boot-rules'), [ownRules, ...units], { input })
  const isLeft = (path: string): boolean => !valuesOf(lines, 'made').includes(path)
  const left = fleeting.filter(({ path }) => isLeft(path))
  const owners = 'for path; do stat -c "%U %n" -- "$path" 2>/dev/null || :; done'
  const theirs =
    left.length === 0
      ? []
      : await printedLines(
          there.remote,
          owners,
          left.map(({ path }) => path),
        )
  // An account may have chosen the name. tmpfiles.d gives other characters a meaning, and changes the owner of a folder that exists.
  const isSafe = ({ path, owner, group }: Folder): boolean =>
    /^[\w./+@-]+$/.test(path + owner + group) &&
    theirs.every(line => !line.endsWith(` ${path}`) || line === `${owner} ${path}`)
  const made = left.filter(isSafe)
  const text = made.map(({ path, mode, owner, group }) => `d ${path} ${mode.padStart(4, '0')} ${owner} ${group} -\n`)
  const [present] = made.length === 0 ? [] : await readTexts(there.remote, [ownRules])
  // The lines of other services stay.
  const others = (present?.match(/^d .*\n/gm) ?? []).filter(
    line => !made.some(({ path }) => line.startsWith(`d ${path} `)),
  )
  const file = {
    path: ownRules,
    mode: '644',
    text: `# Written by tandem setup. The service needs these.\n${[...others, ...text].sort().join('')}`,
  }
  const says = `let each boot make ${listed(made.map(({ path }) => path))}, by ${ownRules}`
  const lacking = (paths: readonly string[]) => (paths.length === 0 ? [] : missingOn(there, paths))
  const unmade = [
    ...left.filter(one => !isSafe(one)).map(({ path }) => path),
    ...(await lacking(files.filter(isEmptied).filter(isLeft))),
  ]
  const mounted = await lacking(folders.map(({ path }) => path).filter(path => inMemory(path) && !isFleeting(path)))
  return {
    files: valuesOf(lines, 'file'),
    steps: made.length === 0 || present === file.text ? [] : [{ ...(await filesStep(there, () => [file])), says }],
    warnings: [
      ...unmade.map(
        path => `the service uses ${path}, which a boot removes; see that each boot of ${there.name} makes it too`,
      ),
      ...mounted.map(
        path =>
          `${path} lies in memory on ${here.name}, but is an ordinary folder on ${there.name} until you mount it there too`,
      ),
    ],
  }
}
