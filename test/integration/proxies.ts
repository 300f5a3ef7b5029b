/** The real HAProxy on a node, with the files of its recipe. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { processesOf, spawnIn } from '../hosts/host.ts'
import { type Files, runIn, type TestNode } from './nodeTestbed.ts'
import { recipeFile } from './shortTimes.ts'

export const proxyFiles: Required<Omit<Files, 'authkeys'>> = {
  haCf: recipeFile('ha.cf'),
  haresources: recipeFile('haresources'),
  agentsIni: recipeFile('agents.ini'),
}

/** With a master and a worker, as its unit starts it. */
export async function startProxy({ host }: TestNode): Promise<void> {
  const [settings, config] = ['60-haproxy.conf', 'haproxy.cfg'].map(name => {
    writeFileSync(join(host.dir, name), recipeFile(name))
    return join(host.dir, name)
  })
  await runIn(host, ['sysctl', '-p', settings!])
  spawnIn(host, ['/usr/sbin/haproxy', '-W', '-db', '-f', config!], 'haproxy.log')
}

export const proxyPids = ({ host }: TestNode): number[] =>
  processesOf(host).flatMap(({ pid, command }) => (command.startsWith('/usr/sbin/haproxy') ? pid : []))
