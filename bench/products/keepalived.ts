/** keepalived with an address and a `track_script`. All times are its defaults, unless `advertS` is given. */
import { writeFileSync } from 'node:fs'
import type { Host } from '../../test/hosts/host.ts'
import { peek, run } from '../../test/hosts/shell.ts'
import { putFile, seal, spawnConfined } from './confinement.ts'
import { address, type Contender, startWebServer, toInstall } from './contender.ts'

const log = 'keepalived.log'

const configuration = (advertS: number | undefined): string => `vrrp_script web {
    script "/bin/bash -c ': </dev/tcp/127.0.0.1/80'"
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
    writeFileSync(`${host.dir}/${log}`, '')
    spawnConfined(host, ['keepalived', '--dont-fork', '--log-console', '--no-syslog'], log)
  },
  daemons(processes) {
    const all = processes.filter(({ command }) => command.startsWith('keepalived ')).map(({ pid }) => pid)
    const parentOf = (pid: number): number => Number(/^PPid:\s*(\d+)/m.exec(peek(`/proc/${pid}/status`) ?? '')?.[1])
    const main = all.find(pid => !all.includes(parentOf(pid)))
    return { main, deciding: all.find(pid => parentOf(pid) === main), all }
  },
  async pending(all) {
    const states = all.map(stateOf).sort().join(' and ')
    return states === 'BACKUP and MASTER' ? undefined : `the states are ${states}`
  },
})
