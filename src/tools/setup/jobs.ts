/** The cron jobs and timers of an application. One that only root can have made goes to the other machine, and runs where the group does. */
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { serviceUsers } from './otherUsers.ts'
import type { Installation } from './packageGraph.ts'
import { recipesOf } from './recipes.ts'
import { editSteps, missingOn } from './serviceSettings.ts'
import { withTrust } from './shell.ts'
import { filesStep, patient, printedLines, type Step, script, undoneBy } from './steps.ts'

export interface Job {
  /** A file in /etc/cron.d, or a timer. */
  readonly name: string
  /** Its own files; none for the timer of a package. */
  readonly files: readonly string[]
  /** The numbers of the lines that use the group without asking where it runs. */
  readonly lines: readonly number[]
  /** The unit that a timer starts, unless that asks already. */
  readonly service?: string | undefined
}

/** Whether it asks where the group runs, so that each node may have it. */
export const isGuarded = ({ lines, service }: Job): boolean => lines.length === 0 && service === undefined

const isTimer = (name: string): boolean => name.endsWith('.timer')

/** The timers that renew the certificates in a folder. */
const renewals: ReadonlyMap<string, string> = new Map([['/etc/letsencrypt', 'certbot.timer']])

/** Prints the unit that the timer starts, and then their files in /etc. */
const filesOfTimer = `service=$(systemctl show --value -p Unit -- "$1"); echo "$service"
systemctl show --value -p FragmentPath,DropInPaths -- "$1" "$service" | tr ' ' '\\n' | grep ^/etc/systemd/system/ || :`

export async function findJobs(
  machine: Machine,
  { packages }: Installation,
  units: readonly string[],
  folders: readonly string[],
): Promise<Job[]> {
  if (units.length === 0) return []
  const { remote } = machine
  const programs = recipesOf(units).flatMap(({ programs }) => programs ?? [])
  const { jobs } = await serviceUsers(machine, { units, programs, folders })
  const packaged = new Set([...packages.values()].flatMap(({ files }) => files))
  const timers = folders.flatMap(folder => renewals.get(folder) ?? [])
  const active = await printedLines(
    remote,
    'for unit; do ! systemctl -q is-active -- "$unit" || echo "$unit"; done',
    timers,
  )
  const found: Job[] = []
  for (const name of new Set([...jobs.map(({ place }) => place), ...active])) {
    if (units.includes(name) || packaged.has(name) || !(isTimer(name) || name.startsWith('/etc/cron.d/'))) continue
    const [service, ...files] = isTimer(name) ? await printedLines(remote, filesOfTimer, [name]) : [undefined, name]
    const isOwn = !isTimer(name) || files.some(file => file?.endsWith(`/${name}`))
    const open = await printedLines(remote, withTrust('for path; do changers "$path"; done'), files as string[])
    if (open.length > 0 || !(isOwn || active.includes(name))) continue
    const blind = jobs.filter(one => one.place === name && one.does !== 'asks')
    const asks = isOwn ? blind.length === 0 : files.some(file => file?.endsWith(`/${guardName}`))
    found.push({
      name,
      files: files as string[],
      lines: blind.flatMap(({ line }) => line ?? []),
      service: asks ? undefined : service,
    })
  }
  return found
}

const guardName = 'tandem-job.conf'

export interface JobPlan {
  /** On this host, before the settings are copied. */
  readonly guards: readonly Step[]
  /** The files that those steps write or change. */
  readonly files: readonly string[]
  /** On the other machine, after the settings. */
  readonly timers: readonly Step[]
}

/** A job that both machines have already stays as it is, because it may be meant to run on both. */
export async function planJobs(
  [here, there]: Pair,
  jobs: readonly Job[],
  group: string,
  ending: string,
): Promise<JobPlan> {
  const ask = `/usr/sbin/tandem status ${shellWord(group)} --here`
  const [guards, files] = [[] as Step[], [] as string[]]
  const lacking =
    jobs.length === 0
      ? []
      : await missingOn(
          there,
          jobs.flatMap(job => job.files),
        )
  for (const { name, files: own, lines, service } of jobs) {
    const isRenewal = [...renewals.values()].includes(name)
    if (!isRenewal && !own.some(file => lacking.includes(file))) continue
    const says = `let the job in ${name} run only on the node that has ${group}`
    if (service !== undefined) {
      const path = `/etc/systemd/system/${service}.d/${guardName}`
      const text = `# The job runs only on the node that has its group.\n[Service]\nExecCondition=${ask}\n`
      const write = await filesStep(here, () => [{ path, text, mode: '644' }])
      guards.push({
        ...write,
        says,
        isNotable: true,
        run: () => write.run().then(() => script(here.remote, 'systemctl daemon-reload', [], patient)),
      })
      files.push(path)
    } else if (lines.length > 0) {
      const field = String.raw`[^[:space:]]\+[[:space:]]\+`
      const start = String.raw`^[[:space:]]*\(@${field}\|\(${field}\)\{5\}\)${field}`
      const sed = lines.map(line => `${line}s,${start},&${ask} || exit 0; ,`).join('\n')
      guards.push(
        ...(await editSteps([here], here, { files: [name], says, sed }, ending)).map(step => ({
          ...step,
          says,
          isNotable: true,
        })),
      )
      files.push(name)
    }
  }
  const all = jobs.map(({ name }) => name).filter(isTimer)
  const off =
    all.length === 0
      ? []
      : await printedLines(there.remote, 'for unit; do systemctl -q is-active -- "$unit" || echo "$unit"; done', all)
  const enable: Step = {
    node: there.name,
    says: `enable ${listed(off)}, whose jobs run only on the node that has ${group}`,
    run: () => script(there.remote, 'systemctl -q enable --now -- "$@"', off, patient),
    ...undoneBy(there.remote, 'systemctl -q disable --now -- "$@" || :', off),
  }
  return { guards, files, timers: off.length === 0 ? [] : [enable] }
}
