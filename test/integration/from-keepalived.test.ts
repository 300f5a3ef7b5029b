/** The example for users of keepalived in docs/from-heartbeat.md, with a `track_script` and a `notify` script. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { peek } from '../hosts/shell.ts'
import { configure, runs, startDaemon, type TestNode, untilStatus, well } from './nodeLab.ts'
import { alpha, beta, lab, useNodes } from './useNodes.ts'

const section = readFileSync('docs/from-heartbeat.md', 'utf8').split('## Coming from keepalived')[1]!
const blocks = section
  .match(/(^ {4}.*\n)+/gm)!
  .map(block => block.replace(/^ {4}/gm, '').replace('10.0.0.', '10.77.0.'))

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
    startDaemon(lab, node)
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
