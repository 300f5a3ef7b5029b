/** `tandem migrate` takes no process and no file of another account for those of root. Each scene has a network and a /run of its own. */
import { execFileSync } from 'node:child_process'
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { build } from 'esbuild'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { needs } from '../../needs.ts'

const program = `
import { heartbeatPid } from '../../system/otherManagers.ts'
import { askHere, statementsHere } from './keepalivedNode.ts'
import { allKeepalived } from './keepalivedProcesses.ts'
import { startKeepalived, withText } from './keepalivedService.ts'
import { tandemService } from './tandemService.ts'
const [verb, path] = process.argv.slice(2)
const calls = {
  found: async () => allKeepalived().length,
  heartbeat: async () => heartbeatPid() !== undefined,
  report: async () => askHere('report').then(({ obstacles, answers }) => [obstacles, atob(Object.values(answers)[0]?.bytes ?? '')]),
  statements: () => statementsHere(path),
  start: () => startKeepalived({ argv: [path], folder: '/', isUnit: false }),
  standIn: () => withText(path, 'stand-in', async () => 'done'),
  kill: () => tandemService().kill([]),
}
calls[verb]().then(answer => console.log(JSON.stringify(answer)), error => console.log(error.message))
`

describe('beside the account nobody', needs('root', 'util-linux'), () => {
  let folder = ''
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'tandem-accounts-'))
    chmodSync(folder, 0o755)
    const stdin = { contents: program, resolveDir: resolve('src/tools/migrate') }
    await build({ stdin, bundle: true, platform: 'node', outfile: join(folder, 'call.cjs'), logLevel: 'error' })
    writeFileSync(join(folder, 'waits'), '$SIG{USR1} = "IGNORE"; open my $up, ">", "/run/open/up"; sleep 60')
  })
  afterAll(() => rmSync(folder, { recursive: true }))

  /** /run/open belongs to nobody. All processes end with the script. */
  const scene = (text: string): string =>
    execFileSync(
      'unshare',
      [
        ...['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc', 'sh', '-ec'],
        `mount -t tmpfs -o mode=755 tmpfs /run; cd /run; install -d -o 65534 open; mkdir own
        nobody='setpriv --reuid=65534 --regid=65534 --clear-groups'
        call() { "${process.execPath}" ${folder}/call.cjs "$@"; }
        up() { until [ -e open/up ]; do sleep 0.02; done; rm open/up; }
        waits() { "$@" & up; }
        for to in own/keepalived open/keepalived own/heartbeat; do cp /usr/bin/perl $to; done
        W=${folder}/waits
        ${text}`,
      ],
      { encoding: 'utf8', timeout: 60_000 },
    )

  test('its process with the name keepalived is not the service', () => {
    expect(scene('waits $nobody open/keepalived $W; call found; waits own/keepalived $W; call found')).toBe('0\n1\n')
  })

  test('its process with the number in an old pid file is not Heartbeat', () => {
    const asks = (as: string) => `waits ${as} own/heartbeat $W; echo $! >heartbeat.pid; call heartbeat`
    expect(scene(`${asks('$nobody')}; ${asks('')}`)).toBe('false\ntrue\n')
  })

  test.each([
    ['the program', '/run/open/keepalived $W -f /run/own/k.conf'],
    ['the file', '/run/own/keepalived $W -f /run/open/k.conf'],
    ['an included file', '/run/own/keepalived $W -f /run/own/includes.conf'],
    ['the folder of the dump', 'env TMPDIR=/run/open /run/own/keepalived $W -f /run/own/k.conf'],
  ])('if it can replace %s, that is an obstacle', (_, command) => {
    const output = scene(`echo '# marker' >marker; $nobody ln -s /run/marker open/k.conf
      : >own/k.conf; echo 'include /run/open/*.conf' >own/includes.conf; waits ${command}; call report`)
    expect(output).toContain('/run/open belongs to user 65534')
    expect(output).not.toContain('marker')
  })

  test('a file that it adds after the plan does not get into the stand-in', () => {
    const output =
      scene(`echo 'include /run/open/*.conf' >own/k.conf; echo 'global_defs { router_id marker }' >open/late.conf
      call statements /run/own/k.conf`)
    expect(output).toContain('has changed since the plan was made')
  })

  test('its program is not started', () => {
    const output = scene(`printf '#!/bin/sh\\n' >open/program; chmod 755 open/program; call start /run/open/program`)
    expect(output).toContain('/run/open belongs to user 65534')
  })

  test('the stand-in is not written through its link', () => {
    const output = scene(`echo marker >own/marker; : >open/k.conf; $nobody ln -s /run/own/marker open/.k.conf.real.new
      call standIn /run/open/k.conf; cat own/marker`)
    expect(output).toMatch(/\/run\/open belongs to user 65534.*\nmarker\n$/)
  })

  test('the name of its socket does not choose the process that is killed in place of tandemd', () => {
    const listens = `use Socket; socket S, AF_UNIX, SOCK_STREAM, 0; bind S, pack_sockaddr_un shift or die; listen S, 1; do shift`
    const output = scene(`for _ in $(seq 100); do env true; done # /proc is searched in the order of the alphabet
      mkdir tandem; waits perl -e '${listens}' /run/own/other.sock $W; other=$!
      row="0: 2 0 00010000 0001 01 $(awk '/other.sock/ { print $7 }' /proc/net/unix) /run/tandem/control.sock"
      waits $nobody perl -e '$ARGV[0] = "\\0\\n$ARGV[0]\\n"; ${listens}' "$row" $W
      waits perl -e '$0 = "tandemd"; ${listens}' /run/tandem/control.sock $W; daemon=$!
      call kill >/dev/null
      for pid in $other $daemon; do grep -qs '^State:.S' /proc/$pid/status && echo runs || echo ended; done`)
    expect(output).toBe('runs\nended\n')
  })
})
