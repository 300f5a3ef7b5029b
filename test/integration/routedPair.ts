/** A pair for the tests of probes. Service addresses and the ping node are on eth1; the switch is also the router. eth0 plays a direct cable. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, expect } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import {
  group,
  log,
  port,
  powerLoss,
  runIn,
  runs,
  serves,
  startNodes,
  type TestNode,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

export const limitMs = 30_000
const timing = 'keepalive 500ms\nwarntime 3\ndeadtime 6\ninitdead 30\nauto_failback off\nnode alpha beta\n'
export const onLan = 'ucast eth1 10.78.0.1\nucast eth1 10.78.0.2\n'
export const onCable = 'ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\n'

export const on = (node: TestNode, script: string): Promise<string> => runIn(node.host, ['sh', '-ec', script])
export const atRouter = (script: string): Promise<string> => run(inNetwork(testbed.lan, ['sh', '-ec', script]))

export async function start(links: string, resources = '10.78.0.100/24/eth1 svc::web', home = 'alpha'): Promise<void> {
  const files = { haCf: `${timing}${links}ping 10.78.0.254\n`, haresources: `${home} name=web ${resources}\n` }
  await startNodes(testbed, [alpha, beta], files, runs('web', home))
}

export async function writeHosts(node: TestNode, text: string): Promise<void> {
  const file = join(node.host.dir, 'hosts')
  writeFileSync(file, text)
  await on(node, `mount --bind ${file} /etc/hosts`)
}

/** Puts a script in front of the real program. */
export const wrap = (node: TestNode, program: string, script: string): Promise<string> =>
  runIn(node.host, [
    'sh',
    '-ec',
    'printf "#!/bin/sh\\n%s\\nexec /usr/bin/%s \\"\\$@\\"\\n" "$2" "$1" >/usr/local/sbin/new; cd /usr/local/sbin; chmod +x new; mv new "$1"',
    'sh',
    program,
    script,
  ])

export async function onBoth(what: string, holds: (status: Status) => boolean): Promise<readonly Status[]> {
  return [await untilStatus(alpha, what, holds, limitMs), await untilStatus(beta, what, holds, limitMs)]
}

export const promised = (to: TestNode): Promise<unknown> =>
  onBoth('the promise', seen => group(seen, 'web').ifDies.includes(`web starts on ${to.name} about 6 s later`))
export const refused = (): Promise<readonly Status[]> =>
  onBoth('the refusal', seen => group(seen, 'web').ifDies.includes('beta could not check that alpha is dead'))

export async function expectTakeover(from: TestNode, to: TestNode): Promise<void> {
  await promised(to)
  await powerLoss(testbed, from)
  await atRouter(`ip link set ${port(to.name, 'eth0')} down`)
  await untilStatus(to, 'the take-over', runs('web', to.name), limitMs)
  expect(serves(to, 'web')).toBe(true)
  expect(log(to)).not.toMatch(/may be alive|cannot check whether/)
}

export function useRoutedPair(): void {
  useNodes({ eachTest: 'new hosts' })
  beforeEach(async () => {
    const gateway = await testbed.gateway()
    await atRouter(
      'echo 1 >/proc/sys/net/ipv4/ip_forward; for c in all br1; do echo 0 >/proc/sys/net/ipv4/conf/$c/send_redirects; done',
    )
    for (const node of [alpha, beta])
      await on(node, `ip route add default via ${gateway}; mount -t tmpfs -o mode=755 tmpfs /usr/local/sbin`)
  })
}
