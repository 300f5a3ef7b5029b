/** Debian's Nagios, gearmand, workers and tandem-gearman in one network namespace. All run as the user nagios. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, cpSync, mkdirSync, mkdtempSync, openSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createConnection } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { inNetwork, newPlace } from '../../hosts/place.ts'
import { peek, run, signal } from '../../hosts/shell.ts'

export const forGearman = ['root', 'nagios4-core', 'gearman-job-server', 'gearman-tools', 'libcrypt-rijndael-perl']

export interface Plan {
  /** The command line of each service, by its name. `$USER1$/check_N` is a program that runs its arguments as a shell command. */
  readonly services: Readonly<Record<string, string>>
  readonly intervalS: number
  readonly timeoutS: number
}

/** A result as Nagios has processed it. The name of the host is `host`. */
export interface Seen {
  readonly atS: number
  readonly name: string
  readonly state: string
  readonly output: string
}

export const programCount = 20
export type Site = Awaited<ReturnType<typeof openSite>>

export async function openSite(plan: Plan) {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-gearman-'))
  await writeFiles(dir, plan)
  const place = await newPlace()
  const running = new Map<string, ChildProcess>()
  const asNagios = ['setpriv', '--reuid=nagios', '--regid=nagios', '--init-groups']

  /** The variable WHERE tells a check which program has started it. */
  function start(name: string, argv: readonly string[], env: Record<string, string> = {}): void {
    const out = openSync(`${dir}/${name}.out`, 'a')
    const [file = '', ...args] = inNetwork(place, [...asNagios, ...argv])
    const all = { PATH: `${dir}/bin:/usr/bin:/bin:/usr/sbin`, WHERE: name, ...env }
    running.set(name, spawn(file, args, { cwd: dir, detached: true, env: all, stdio: ['ignore', out, out] }))
    closeSync(out)
  }

  /** SIGKILL goes to the process group, SIGTERM to the main process. Returns the exit code. */
  async function end(name: string, how: 'SIGKILL' | 'SIGTERM' = 'SIGKILL'): Promise<number | null> {
    const child = running.get(name)!
    running.delete(name)
    const ended = child.exitCode === null && child.signalCode === null && once(child, 'exit')
    signal(how === 'SIGKILL' ? -child.pid! : child.pid!, how)
    await ended
    return child.exitCode
  }

  async function queueColumn(column: number): Promise<number> {
    const status = await run(inNetwork(place, ['gearadmin', '--host', '127.0.0.1', '--status'])).catch(() => '')
    return Number(/^service\t(\d+)\t(\d+)/m.exec(status)?.[column] ?? 0)
  }

  return {
    dir,
    end,
    pid: (name: string): number => running.get(name)!.pid!,
    read: (file: string): string => peek(`${dir}/${file}`) ?? '',
    startNagios: () => start('nagios', ['/usr/sbin/nagios4', `${dir}/nagios.cfg`]),
    startGearmand: () => start('gearmand', ['gearmand', '-L', '127.0.0.1', '-l', 'stderr']),
    startBridge: (...more: string[]) =>
      start('bridge', [
        'tandem-gearman',
        ...'--queue 127.0.0.1:4730 --key-file key --nagios-config nagios.cfg'.split(' '),
        ...more,
      ]),
    startWorker(name: string, keyFile = 'key') {
      const loop = 'for n in 1 2 3 4 5 6 7 8; do check-worker & done; wait'
      start(name, ['sh', '-c', loop], { QUEUE_HOST: '127.0.0.1', KEY_FILE: keyFile })
    },
    /** The number of checks in gearmand, waiting or running. */
    inQueue: () => queueColumn(1),
    /** The number of checks that run on workers now. */
    onWorkers: () => queueColumn(2),
    /** The number of jobs that Nagios counts as running on its own workers. */
    async onCore(): Promise<number> {
      const socket = createConnection(`${dir}/nagios.qh`)
      socket.write('#wproc wpstats\0')
      return [...(await text(socket)).matchAll(/jobs_running=(\d+)/g)].reduce(
        (sum, [, count]) => sum + Number(count),
        0,
      )
    },
    results: (): Seen[] =>
      [...(peek(`${dir}/results`) ?? '').matchAll(/^(\d+) (\S+) (\S+) (.*)\n/gm)].map(
        ([, at, name, state, output]) => ({
          atS: Number(at),
          name: name!,
          state: state!,
          output: output!,
        }),
      ),
    async close() {
      for (const name of [...running.keys()].reverse()) await end(name)
      await place.close()
      if (!process.env.KEEP_TESTBED) rmSync(dir, { recursive: true, force: true, maxRetries: 5 })
    },
  }
}

async function writeFiles(dir: string, plan: Plan): Promise<void> {
  for (const name of ['bin', 'dist', 'plugins', 'spool']) mkdirSync(`${dir}/${name}`)
  // The source tree and Node.js may be in a home folder that the user nagios cannot read.
  for (const file of ['bin/tandem-gearman', 'dist/tandem-gearman.cjs']) cpSync(file, `${dir}/${file}`)
  for (const name of ['check-worker', 'check-job']) cpSync(`etc-examples/nagios-workers/${name}`, `${dir}/bin/${name}`)
  cpSync(process.execPath, `${dir}/bin/node`)
  writeFileSync(`${dir}/plugins/run`, '#!/bin/sh\neval "$*"\n', { mode: 0o755 })
  for (const name of ['load', 'and_notify', ...Array(programCount).keys()])
    symlinkSync('run', `${dir}/plugins/check_${name}`)
  writeFileSync(`${dir}/key`, 'a key of the test\n')
  writeFileSync(`${dir}/other-key`, 'another key\n')
  writeFileSync(`${dir}/resource.cfg`, `$USER1$=${dir}/plugins\n`)
  writeFileSync(`${dir}/objects.cfg`, objects(dir, plan))
  const files = {
    cfg_file: 'objects.cfg',
    resource_file: 'resource.cfg',
    object_cache_file: 'objects.cache',
    status_file: 'status.dat',
    state_retention_file: 'retention.dat',
    log_file: 'nagios.log',
    lock_file: 'nagios.pid',
    temp_file: 'nagios.tmp',
    check_result_path: 'spool',
    query_socket: 'nagios.qh',
    command_file: 'nagios.cmd',
    service_perfdata_file: 'results',
    host_perfdata_file: 'results',
  }
  const paths = Object.entries(files).map(([key, file]) => `${key}=${dir}/${file}\n`)
  writeFileSync(
    `${dir}/nagios.cfg`,
    `${paths.join('')}check_external_commands=1
nagios_user=nagios
nagios_group=nagios
use_syslog=0
check_for_updates=0
retain_state_information=1
notification_timeout=15
interval_length=1
status_update_interval=10
cached_host_check_horizon=0
service_check_timeout=${plan.timeoutS}
host_check_timeout=${plan.timeoutS}
illegal_macro_output_chars=\`
process_performance_data=1
service_perfdata_process_empty_results=1
host_perfdata_process_empty_results=1
service_perfdata_file_mode=a
host_perfdata_file_mode=a
service_perfdata_file_template=$TIMET$ $SERVICEDESC$ $SERVICESTATE$ $SERVICEOUTPUT$ $LONGSERVICEOUTPUT$ $SERVICEPERFDATA$
host_perfdata_file_template=$TIMET$ host $HOSTSTATE$ $HOSTOUTPUT$
`,
  )
  await run(['chown', '-R', 'nagios:nagios', dir])
}

export function objects(dir: string, { services, intervalS }: Plan): string {
  const define = (kind: string, ...lines: string[]): string => `define ${kind} {\n${lines.join('\n')}\n}\n`
  const command = (name: string, line: string): string =>
    define('command', `command_name ${name}`, `command_line ${line}`)
  const checked = ['host_name here', 'max_check_attempts 1', `check_interval ${intervalS}`, 'contacts admin']
  return [
    command('notify', `$USER1$/check_and_notify 'printenv WHERE >>${dir}/notified'`),
    command('host', "$USER1$/check_0 'sleep 0.3 && printenv WHERE'"),
    define(
      'contact',
      'contact_name admin',
      ...['host', 'service'].flatMap(kind => [
        `${kind}_notification_commands notify`,
        `${kind}_notification_options a`,
      ]),
    ),
    define('host', ...checked, 'check_command host'),
    ...Object.entries(services).flatMap(([name, line]) => [
      command(name, line),
      define('service', ...checked, `service_description ${name}`, `check_command ${name}`),
    ]),
  ].join('')
}
