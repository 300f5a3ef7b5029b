/** keepalived with an address and a `track_script`. All times are its defaults, unless `advertS` is given. */
import { writeFileSync } from 'node:fs'
import { type Host, type Process, processesOf } from '../../test/hosts/host.ts'
import { statOf } from '../../test/hosts/processes.ts'
import { patienceMs, peek, run, signal, sleep, until } from '../../test/hosts/shell.ts'
import { putFile, seal, spawnConfined } from './confinement.ts'
import { address, type Contender, startWebServer, toInstall } from './contender.ts'

const log = 'keepalived.log'

/** As long as Tandem's unit waits. That of keepalived in Debian does not start it again at all. */
const restartMs = 100

export const configuration = (advertS?: number, bash = '/bin/bash'): string => `vrrp_script web {
    script "${bash} -c ': </dev/tcp/127.0.0.1/80'"
}
vrrp_instance web {
    interface eth0
    virtual_router_id 51${advertS === undefined ? '' : `\n    version 3\n    advert_int ${advertS}`}
    virtual_ipaddress {
        ${address}/24
    }
    track_script {
        web
    }
}
`

/** The newest state in the log, such as MASTER, BACKUP or FAULT. */
export const vrrpState = (text: string): string | undefined => [...text.matchAll(/Entering (\w+) STATE/g)].at(-1)?.[1]

function stateOf(host: Host): string {
  const text = peek(`${host.dir}/${log}`) ?? ''
  return text.includes('VRRP_Script(web) succeeded') ? (vrrpState(text) ?? 'starting') : 'starting'
}

function launch(host: Host): void {
  writeFileSync(`${host.dir}/${log}`, '')
  spawnConfined(host, ['keepalived', '--dont-fork', '--log-console', '--no-syslog'], log)
}

function daemons(processes: readonly Process[]) {
  const all = processes.filter(({ command }) => /^(\S*\/)?keepalived /.test(command)).map(({ pid }) => pid)
  const parentOf = (pid: number): number => Number(statOf(pid)?.parent)
  const main = all.find(pid => !all.includes(parentOf(pid)))
  return { main, deciding: all.find(pid => parentOf(pid) === main), all }
}

export const keepalived = (root: string, advertS?: number): Contender => ({
  name: advertS === undefined ? 'keepalived' : `keepalived at ${advertS} s`,
  log,
  obstacle: () => toInstall({ keepalived: 'keepalived' }),
  async settings() {
    const [version] = /\d+(\.\d+)+/.exec(await run(['sh', '-c', 'keepalived --version 2>&1'])) ?? []
    return `${version}; only the interface, the router id, the address and the track_script are set`
  },
  async start(host) {
    await seal(host, ['/etc/keepalived'])
    await putFile(host, '/etc/keepalived/keepalived.conf', configuration(advertS))
    await startWebServer(root, host)
    launch(host)
  },
  daemons,
  async order(host, order) {
    const { main, all } = daemons(processesOf(host))
    if (main === undefined) throw new Error(`keepalived does not run on ${host.name}`)
    if (order === 'reload') return signal(main, 'SIGHUP')
    // Not the VRRP process alone: its parent waits twice as long after each death, up to a minute.
    if (order === 'kill') for (const pid of all.toReversed()) signal(pid, 'SIGKILL')
    else signal(main, 'SIGTERM')
    await until('the end of keepalived', patienceMs, () => daemons(processesOf(host)).all.length === 0, 50)
    if (order === 'stop') return
    await sleep(restartMs)
    launch(host)
  },
  async pending(all) {
    const states = all.map(stateOf).sort().join(' and ')
    return states === (all.length === 1 ? 'MASTER' : 'BACKUP and MASTER') ? undefined : `the states are ${states}`
  },
})
