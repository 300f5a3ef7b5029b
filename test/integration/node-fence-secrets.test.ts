/** The password of a power switch reaches the standard input of its program, and no other place. */
import { readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { patienceMs, peek } from '../hosts/shell.ts'
import { configure, log, powerLoss, quickPair, runs, startDaemon, type, until, untilStatus } from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const canary = 'c4n4ry'

useNodes()

test('passwords are in no argument list, environment, log, record, message or status', async () => {
  const at = (name: string): string => join(testbed.dir, name)
  const read = (name: string): string => peek(at(name)) ?? ''
  // Each program that tandemd starts first copies the arguments and environments of all processes of its host.
  const spy = `#!/bin/sh\ncd ${testbed.dir}\ncat /proc/[0-9]*/cmdline /proc/[0-9]*/environ >>processes 2>/dev/null\n`
  const script = (path: string, text: string): void => writeFileSync(path, `${spy}${text}\n`, { mode: 0o755 })
  // The programs of fence-agents print their input too, with verbose=1 or after a misspelt parameter.
  script(at('fence_lab'), 'tee -a input | tr "\\n" " "; exit 1')
  script(at('alert'), 'cat >>messages')
  for (const { configDir } of [alpha, beta])
    script(
      join(configDir, 'resource.d/spy'),
      'case $1 in start) : >$0.up ;; stop) rm -f $0.up ;; *) [ -e $0.up ] && echo running || echo stopped ;; esac',
    )
  writeFileSync(at('fence.key'), `${canary}-file\n`, { mode: 0o600 })
  const lines = [
    ...['alpha', 'beta'].map(
      name => `fence ${name} ${at('fence_lab')} plug=${name} password=@${at('fence.key')} token=${canary}-line`,
    ),
    `alert program ${at('alert')}`,
  ]
  const files = { haCf: `${quickPair}${lines.join('\n')}\n`, haresources: 'beta spy\n' }
  for (const node of [alpha, beta]) {
    configure(node, files)
    startDaemon(testbed, node)
  }
  await untilStatus(alpha, 'a failed test', ({ problems }) => problems.some(({ code }) => code === 'FENCE'), 30_000)

  const found = new Map<string, string>()
  async function typeAll(...commands: string[]): Promise<void> {
    for (const command of commands) {
      const { code, out, err } = await type(alpha, ...command.split(' '))
      expect(code, `wrong usage: ${command}`).not.toBe(2)
      found.set(command, out + err)
    }
  }
  const check = `check --config-dir ${alpha.configDir} --node alpha`
  await untilStatus(alpha, 'the group', runs('spy', 'beta'))
  await typeAll(
    'status',
    'status --json',
    'fence status',
    'fence status --json',
    'fence test',
    'fence prove --yes',
    'explain spy',
    'alert test',
    'move spy --to alpha',
  )
  await powerLoss(testbed, beta)
  await until('the order', patienceMs, () => read('input').includes('action=off'))
  await typeAll('fence confirm beta --reason test', 'history', 'history --format json')
  found.set('processes', read('processes')).set('messages', read('messages'))
  writeFileSync(at('fence_lab'), '#!/bin/sh\n') // `check` runs outside the hosts
  await typeAll(check, `${check} --format json`)
  const filesWithCanary = () =>
    readdirSync(alpha.host.dir, { recursive: true, withFileTypes: true })
      .filter(entry => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name))
      .filter(path => peek(path)?.includes(canary) && !path.startsWith(alpha.configDir))
      .map(path => `${path.slice(alpha.host.dir.length)} ${(statSync(path).mode & 0o777).toString(8)}`)

  expect(read('input')).toContain(`password=${canary}-file\ntoken=${canary}-line\n`)
  for (const text of [log(alpha), found.get('status --json')]) expect(text).toContain('password=*** token=***')
  for (const text of ['tandem-beat', 'fence_lab', 'HA_DIR='])
    expect(found.get('processes')!.includes(text), text).toBe(true)
  expect(found.get('messages')).not.toBe('')
  expect([...found].filter(([, text]) => text.includes(canary)).map(([place]) => place)).toEqual([])
  // The copy of ha.cf has the password that is written in its line.
  await expect.poll(filesWithCanary, { timeout: patienceMs }).toEqual([expect.stringMatching(/^\/state\/.* 600$/)])
})
