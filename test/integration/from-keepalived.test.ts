/** The released manual told users of keepalived to write a script resource.d/notify. It still wins over the built-in hooks. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { peek } from '../hosts/shell.ts'
import { configure, runs, startDaemon, type TestNode, untilStatus, well } from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

/** haresources, agents.ini and resource.d/notify. */
const blocks = [
  'alpha name=lb data=none 10.77.0.100/24/eth0 healthy::proxy notify\n',
  '[healthy::proxy]\ncheck = command /etc/keepalived/check.sh\nmonitor_interval = 1s\nfall = 2\n',
  `#!/bin/sh
case $1 in
start) /etc/keepalived/notify.sh INSTANCE VI_1 MASTER 100 && touch /run/notified ;;
stop) /etc/keepalived/notify.sh INSTANCE VI_1 BACKUP 100 && rm -f /run/notified ;;
status) if [ -e /run/notified ]; then echo running; else echo stopped; fi ;;
esac
`,
]

useNodes()

const fileOf = (node: TestNode, name: string): string => join(node.host.dir, name)
const notified = (): (string | undefined)[] => [alpha, beta].map(node => peek(fileOf(node, 'notified')))

test('the address follows the old check script, and the old notify script hears of it', async () => {
  for (const node of [alpha, beta]) {
    const [haresources, agentsIni, script] = blocks.map(block => block.replaceAll('/etc/keepalived', node.host.dir))
    const program = (path: string, text: string): void => writeFileSync(path, text, { mode: 0o755 })
    program(fileOf(node, 'check.sh'), `#!/bin/sh\n[ ! -e ${fileOf(node, 'broken')} ]\n`)
    program(fileOf(node, 'notify.sh'), `#!/bin/sh\necho "$3" >>${fileOf(node, 'notified')}\n`)
    program(join(node.configDir, 'resource.d/notify'), script!)
    configure(node, {
      haCf: `keepalive 200ms\nwarntime 2s\ndeadtime 6s\nbcast eth0\nauto_failback on\nnode alpha beta\n`,
      haresources,
      agentsIni,
    })
    startDaemon(testbed, node)
  }
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
  await untilStatus(alpha, 'the start', runs('lb', 'alpha'))
  expect(notified()).toEqual(['MASTER\n', undefined])

  writeFileSync(fileOf(alpha, 'broken'), '')
  await untilStatus(beta, 'the move', runs('lb', 'beta'))
  expect(notified()).toEqual(['MASTER\nBACKUP\n', 'MASTER\n'])

  rmSync(fileOf(alpha, 'broken'))
  await untilStatus(alpha, 'the return', runs('lb', 'alpha'), 60_000)
  expect(notified()).toEqual(['MASTER\nBACKUP\nMASTER\n', 'MASTER\nBACKUP\n'])
})
