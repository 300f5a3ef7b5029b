/** Runs the programs of systemd or sysvinit on this host. */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { runsSystemd } from '../../agents/systemd/lookup.ts'
import { failureOf, thisHost } from '../../remote/remote.ts'
import { namesIn } from '../../system/optionalFiles.ts'
import { filesHere } from '../../system/program.ts'

export const hasSystemd = (): boolean => runsSystemd(filesHere)

/** Runs a program, and returns its output. Throws if it fails. */
export async function must(...argv: string[]): Promise<string> {
  const result = await thisHost().run(argv)
  if (result.code !== 0) throw new Error(`${argv.join(' ')}: ${failureOf(result)}`)
  return result.stdout.trim()
}

export const systemctl = (...words: string[]): Promise<string> => must('systemctl', '-q', ...words)

export const succeeds = async (...argv: string[]): Promise<boolean> => (await thisHost().run(argv)).code === 0

/** @param service the name of the unit without `.service`, and of the init script. */
export const startsAtBoot = async (service: string): Promise<boolean> =>
  hasSystemd()
    ? succeeds('systemctl', '-q', 'is-enabled', `${service}.service`)
    : [2, 3, 4, 5].some(level =>
        namesIn(`/etc/rc${level}.d`).some(name => name.replace(/^S\d+/, '/') === `/${service}`),
      )

export async function setAtBoot(service: string, verb: 'enable' | 'disable'): Promise<void> {
  await (hasSystemd() ? systemctl(verb, `${service}.service`) : must('update-rc.d', service, verb))
  await must('sync', '-f', '/etc')
}

/** Its name sorts after those of the administrator's drop-ins, which might restart the service or kill its whole control group. */
const dropInOf = (service: string): string => `/run/systemd/system/${service}.service.d/zz-tandem-migrate.conf`
const dropInText = `# Written by tandem migrate: when this service is killed, systemd must leave its resources alone.
[Service]
Restart=no
KillMode=process
SuccessExitStatus=SIGKILL
ExecStop=
ExecStopPost=
`

/** The drop-ins that systemd is known to have read. */
const added = new Set<string>()

/** Keeps systemd from reacting to the end of these services. sysvinit does not notice it. */
export async function addDropIns(...services: string[]): Promise<void> {
  const paths = hasSystemd() ? services.map(dropInOf).filter(path => !added.has(path)) : []
  for (const path of paths) {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, dropInText)
  }
  if (paths.length > 0) await systemctl('daemon-reload')
  for (const path of paths) added.add(path)
}

export async function removeDropIns(...services: string[]): Promise<void> {
  const paths = services.map(dropInOf).filter(path => existsSync(path))
  for (const path of paths) {
    added.delete(path)
    rmSync(path)
  }
  if (paths.length > 0) await systemctl('daemon-reload')
}
