/**
 * `tandem export pcs` with the real tools of Pacemaker, without a running cluster: pcs runs the script, crm_verify checks the result,
 * and crm_simulate shows where and in which order Pacemaker would start the resources.
 *
 * The tools need not be installed: TANDEM_PACEMAKER may name a folder into which scripts/install.mjs has unpacked their packages.
 */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { execa } from 'execa'
import { afterAll, describe, expect, test } from 'vitest'
import { needs, program } from '../needs.ts'
import { isLong } from '../size.ts'

const unpacked = process.env['TANDEM_PACEMAKER']
const hasTools = existsSync(`${unpacked ?? ''}/usr/sbin/pcs`)

const scratch = mkdtempSync(join(tmpdir(), 'tandem-export-'))
afterAll(() => rmSync(scratch, { recursive: true }))

/** For each group: its first and second home, and a word from the name of each resource in Pacemaker, in the order of the start. */
type Groups = readonly (readonly [home: string, second: string, ...resources: string[]])[]
const own = 'test/changes/export'
const expected: Readonly<Record<string, Groups>> = {
  [own]: [
    ['beta', 'alpha', '2001', 'drbd-r0', 'fs-data', 'Dummy'],
    ['alpha', 'beta', 'drbd-r1'],
  ],
  'etc-examples': [['alpha', 'beta', '10.0.0.100', 'web']],
  'etc-examples/address-only': [['alpha', 'beta', '10.0.0.100']],
  'etc-examples/containers': [['alpha', 'beta', 'web', 'shop', 'wiki', '10.0.0.100']],
  'etc-examples/demo': [['alpha', 'beta', '10.77.0.100', 'demo-web']],
  'etc-examples/four-nodes/application': [['app1', 'app2', 'apache2', '10.0.0.60']],
  'etc-examples/four-nodes/database': [['db1', 'db2', 'mariadb', '10.0.0.50']],
  'etc-examples/haproxy-pair': [['lb1', 'lb2', '10.0.0.100']],
  'etc-examples/monitoring-spare': [
    ['alpha', 'gamma', 'nagios-north', '10.0.0.101'],
    ['beta', 'gamma', 'nagios-south', '10.0.0.102'],
  ],
  'etc-examples/mysql-pair': [['db1', 'db2', 'mariadb', '10.0.0.50']],
  'etc-examples/naemon-workers': [['nag1', 'nag2', '10.0.0.100', 'gearman-job-server', 'naemon']],
  'etc-examples/nagios-drbd': [
    ['nag1', 'nag2', 'drbd-r0', 'fs-srv-mon', 'nullmailer', 'nagios', 'apache2', '10.0.0.100'],
  ],
  'etc-examples/nagios-workers': [['nag1', 'nag2', '10.0.0.100', 'gearman-job-server', 'nagios', 'tandem-gearman']],
  'etc-examples/nfs-drbd': [['nfs1', 'nfs2', 'drbd-r0', 'fs-srv-files', 'nfsdcld', 'nfs-server', '10.0.0.100']],
  'etc-examples/postgresql-drbd': [['db1', 'db2', 'drbd-r0', 'fs-var-lib', 'postgresql', '10.0.0.100']],
}

async function exported(folder: string) {
  const { exitCode, stdout, stderr } = await execa(resolve('bin/tandem'), ['export', 'pcs', '--config-dir', folder], {
    reject: false,
  })
  return { code: exitCode, out: stdout, err: stderr }
}

test('this test knows all examples', () => {
  const files = readdirSync('etc-examples', { recursive: true, encoding: 'utf8' })
  const folders = files.filter(name => /(^|\/)haresources$/.test(name)).map(name => dirname(join('etc-examples', name)))
  expect([own, ...folders].sort()).toEqual(Object.keys(expected).sort())
})

test('the script has no password, and names what it leaves out', async () => {
  const folders = [own, 'etc-examples/four-nodes/database', 'etc-examples/monitoring-spare']
  const text = (await Promise.all(folders.map(exported))).map(({ out }) => out).join('')
  expect(text).not.toMatch(/secret/i)
  expect(text).toContain('password=CHANGE_ME')
  expect(text).toContain("password_script='head -n 1 /etc/ha.d/power.key'")
  expect(text).toContain('# NOTE: keep::/srv/north is left out')
  expect(text.split('\n').filter(line => line.length > 100)).toEqual([])
})

test('files with errors give no script', async () => {
  expect(await exported(scratch)).toMatchObject({ code: 1, out: '', err: expect.stringContaining('ha.cf') })
})

/** Replaces the four commands of the script that need running nodes. pcs still checks `cluster setup`, and writes its result. */
const withoutNodes = `
pcs() {
  case "$1 $2" in
  'host auth' | 'cluster cib-push') ;;
  'cluster cib') cp empty.xml "$3" ;;
  'cluster setup') command pcs $(echo "$@" | sed 's/ --enable --start --wait//') --corosync_conf corosync.conf ;;
  *) command pcs "$@" ;;
  esac
}
`

/** Runs shell commands in the folder, with the tools of Pacemaker and with the file `hosts` as /etc/hosts. */
async function shell(folder: string, commands: string): Promise<string> {
  const overlay = unpacked === undefined ? '' : `mount -t overlay overlay -o lowerdir=${unpacked}/usr:/usr /usr`
  const env = { PYTHONPYCACHEPREFIX: join(scratch, 'bytecode') } // unpacked packages have none, which makes pcs slow
  const script = ['set -e', overlay, 'mount --bind hosts /etc/hosts', commands].join('\n')
  return (await execa('unshare', ['--mount', 'sh', '-c', script], { cwd: folder, env, all: true })).all
}

/** The configuration of a new cluster. Each node has the attributes with which the agents of the clones allow a promotion. */
function emptyCib(nodes: readonly string[], script: string): string {
  const clones = [...script.matchAll(/promotable (\S+)-clone/g)].map(([, id]) => id)
  const entries = nodes.map((node, at) => {
    const scores = clones.map(id => `<nvpair id="${node}-${id}" name="master-${id}" value="10000"/>`).join('')
    return `<node id="${at + 1}" uname="${node}"><instance_attributes id="of-${node}">${scores}</instance_attributes></node>`
  })
  const configuration = `<crm_config/><nodes>${entries.join('')}</nodes><resources/><constraints/>`
  return `<cib crm_feature_set="3.16.0" validate-with="pacemaker-3.8" epoch="1" num_updates="0" admin_epoch="0"><configuration>${configuration}</configuration><status/></cib>`
}

/** The nodes on which a simulation starts these resources, in the order of the starts. A clone counts when it is promoted. */
function startsIn(output: string, resources: readonly string[]): readonly string[] {
  return [...output.matchAll(/Resource action: (\S+) +(start|promote) on (\S+)/g)].flatMap(
    ([, id = '', action, node]) => {
      const word = resources.find(one => id.includes(one))
      return word === undefined || (action === 'start' && /^(drbd|mariadb)-/.test(id)) ? [] : `${word} on ${node}`
    },
  )
}

describe('Pacemaker accepts the script, with the same order and homes', needs(program(hasTools, 'pcs')), () => {
  test.concurrent.each(isLong ? Object.keys(expected) : ['etc-examples/mysql-pair'])(
    '%s',
    async name => {
      const { code, out: script, err } = await exported(name)
      expect(code, err).toBe(0)
      const nodes = /^pcs host auth (.*) -u/m.exec(script)![1]!.split(' ')
      const folder = mkdtempSync(join(scratch, 'cluster-'))
      writeFileSync(join(folder, 'hosts'), nodes.map((node, at) => `192.0.2.${at + 1} ${node}\n`).join(''))
      writeFileSync(join(folder, 'empty.xml'), emptyCib(nodes, script))
      await shell(folder, `${withoutNodes}${script}`)
      const haCf = readFileSync(join(name, 'ha.cf'), 'utf8')
      expect(readFileSync(join(folder, 'corosync.conf'), 'utf8')).toContain(
        `token: ${/^deadtime (\d+)/m.exec(haCf)![1]}000`,
      )

      const simulate = (from: string, to: string, events: string) =>
        shell(folder, `crm_simulate --simulate --quorum true --xml-file ${from}.xml --save-output ${to}.xml ${events}`)
      const booted = await simulate('tandem', 'booted', nodes.map(node => `--node-up ${node}`).join(' '))
      // With fence devices, crm_verify warns about each node that is not up. So it gets the configuration after the boot.
      expect(await shell(folder, 'crm_verify --xml-file booted.xml -V')).toBe('')
      for (const [home, second, ...resources] of expected[name]!) {
        const on = (node: string) => resources.map(word => `${word} on ${node}`)
        expect(startsIn(booted, resources), booted).toEqual(on(home))
        const failed = await simulate('booted', 'failed', `--node-down ${home}`)
        expect(startsIn(failed, resources), failed).toEqual(on(second))
        // A clone first starts on the returned node. Pacemaker promotes it there in its next run.
        const back = (await simulate('failed', 'back', `--node-up ${home}`)) + (await simulate('back', 'end', ''))
        expect(startsIn(back, resources), back).toEqual(/^auto_failback on/m.test(haCf) ? on(home) : [])
      }
    },
    600_000,
  )
})
