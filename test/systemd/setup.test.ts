/** `tandem setup --disk` keeps a stopped service stopped: its steps, in a container with the systemd and PostgreSQL of this machine. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { limited, type Remote } from '../../src/remote/remote.ts'
import { runProgram } from '../../src/system/runProgram.ts'
import type { Machine } from '../../src/tools/setup/machine.ts'
import { endGuard, handOverStep } from '../../src/tools/setup/services.ts'
import type { Step } from '../../src/tools/setup/steps.ts'
import { newPlace, type Place } from '../hosts/place.ts'
import { until } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { type Container, startContainer } from '../recipes/nspawn.ts'

const mount = '/var/lib/postgresql'
const application = (line: string) => `[Unit]\n${line}\nAfter=postgresql.service\n[Service]\nExecStart=/bin/sleep 1d`

const units = {
  'test.target': '[Unit]\nRequires=basic.target\nAfter=basic.target',
  'wants.service': application('Wants=postgresql.service'),
  'requires.service': application('Requires=postgresql.service'),
  'database.socket': '[Socket]\nListenStream=/run/database.sock\nService=postgresql.service',
  'database.timer': '[Timer]\nOnActiveSec=1ms\nAccuracySec=1ms\nUnit=postgresql.service',
}

describe('the stop of the service', needs('root', 'systemd-container', 'postgresql'), () => {
  let dir = ''
  let place: Place
  let container: Container
  const remote: Remote = {
    name: 'alpha',
    close() {},
    run: (argv, { input, timeoutMs = 120_000 } = {}) =>
      runProgram(
        ['nsenter', '-t', `${container.init()}`, '-m', '-u', '-i', '-n', '-p', '-r', '-w', ...limited(argv, timeoutMs)],
        input,
      ),
  }
  async function sh(script: string, ...args: string[]) {
    const { code, stdout, stderr } = await remote.run(['sh', '-ec', script, 'sh', ...args])
    expect(code, `${script}\n${stderr}`).toBe(0)
    return stdout.trim()
  }
  const settle = 'while systemctl list-jobs --no-legend | grep -q .; do sleep 0.1; done'
  const runs = async () => (await sh(`${settle}; pg_lsclusters -h`)).includes('online')
  const traces = () =>
    sh(`find /etc/systemd -mindepth 2 | sort
      systemctl is-active postgresql wants requires database.socket || :`)

  async function boot(target: string) {
    const more = [`--bind-ro=${process.cwd()}:/tandem`, `--bind-ro=${process.execPath}:/node`, `systemd.unit=${target}`]
    container = startContainer({ tree: '/', dir, name: 'alpha', hostname: 'alpha', netns: place.netns, more })
    const isUp = async () => (await remote.run(['systemctl', '-q', 'is-active', target])).code === 0
    await until('the boot', 120_000, () => container.init() !== undefined && isUp())
  }

  async function handOver(): Promise<Step> {
    const step = await handOverStep({ remote, name: 'alpha' } as Machine, ['postgresql'], mount)
    await step.run()
    return step
  }

  beforeAll(async () => {
    // overlayfs refuses changes in the file system of the tree itself.
    dir = mkdtempSync('/dev/shm/tandem-hand-over-')
    mkdirSync(join(dir, 'share'))
    place = await newPlace()
    await boot('basic.target')
    for (const [name, text] of Object.entries(units)) await sh('echo "$2" >"/etc/systemd/system/$1"', name, text)
    await sh('systemctl add-wants test.target wants.service')
  })
  afterAll(async () => {
    await container?.end()
    await place?.close()
    rmSync(dir, { recursive: true, force: true })
  })
  beforeEach(async () => {
    await sh(
      `systemctl stop database.timer database.socket; systemctl stop postgresql 'postgresql@*'
      ! mountpoint -q ${mount} || umount ${mount}`,
    )
    await endGuard(remote)
    await sh('systemctl reset-failed; systemctl enable postgresql')
    await sh('systemctl start database.socket; systemctl start wants requires')
    expect(await runs()).toBe(true)
  })

  const connect = `perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new("/run/database.sock") or die'`
  const tried = 'until [ "$(systemctl show --value -p SubState $1)" != $2 ]; do sleep 0.1; done'

  test.for([
    ['Wants=', 'systemctl restart wants'],
    ['Requires=', 'systemctl restart requires'],
    ['a socket', `${connect}; set -- database.socket listening; ${tried}`],
    ['a timer', `systemctl start database.timer; set -- database.timer waiting; ${tried}`],
    ['systemctl', 'systemctl start postgresql'],
    ['the name of its part', `pg_ctlcluster $(pg_lsclusters -h | cut -d' ' -f1) main start`],
  ])('holds against a start by %s, and its undo brings back all that ran', async ([, start]) => {
    const before = await traces()
    const step = await handOver()
    await remote.run(['sh', '-c', start!])
    expect(await runs()).toBe(false)
    for (const _ of ['first', 'repeated']) await step.undo!()
    expect([await runs(), await traces()]).toEqual([true, before])
  })

  test('holds after a power cut', async () => {
    const before = await traces()
    const step = await handOver()
    await container.end()
    await boot('test.target')
    expect([await sh(`${settle}; systemctl is-active wants`), await runs()]).toEqual(['active', false])
    await step.undo!()
    expect([await runs(), await traces()]).toEqual([true, before])
  })

  test('is no obstacle for the check of the files, which comes before the mount', async () => {
    await handOver()
    await sh(`mkdir -p /etc/ha.d; cd /etc/ha.d; umask 077; tandem="/node /tandem/dist/tandem.cjs"
      printf 'node alpha beta\\nbcast lo\\n' >ha.cf; $tandem key new >authkeys`)
    const findings = async (resources: string) => {
      await sh('echo "alpha $1" >/etc/ha.d/haresources', resources)
      return (await remote.run(['/node', '/tandem/dist/tandem.cjs', 'check', '--live', '--no-ssh'])).stdout
    }
    expect(await findings('postgresql')).toContain('AssertPathIsMountPoint')
    const withDisk = await findings(`Filesystem::tmpfs::${mount}::tmpfs postgresql`)
    expect([withDisk.includes('postgresql'), withDisk.includes('Assert')], withDisk).toEqual([true, false])
  })

  test('ends as soon as the disk is mounted', async () => {
    await handOver()
    await sh(`mount --bind ${mount} ${mount}; systemctl start postgresql`)
    expect(await runs()).toBe(true)
  })
})
