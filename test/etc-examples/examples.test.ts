/** Checks that `tandem check` finds no mistake in the example files of etc-examples/. */

import { chmodSync, cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { agentFacts } from '../../src/agents/builtins.ts'
import { keys as mysqlKeys } from '../../src/agents/mysql/config/settings.ts'
import { runCheck } from '../../src/cli/check/check.ts'
import { operationKeys, operationsWith, readKeyValue, usualOperations } from '../../src/config/operations.ts'
import { readSettings } from '../../src/config/readSettings.ts'
import { readFiles } from '../../src/files/readFiles.ts'
import { installed } from '../madeUpHost/host.ts'

// As on a host on which the packages that the recipes name are installed.
installed({ '/usr/sbin/fence_redfish': '', '/usr/sbin/nft': 'cat >/dev/null', '/usr/bin/perl': '' })

const examples = fileURLToPath(new URL('../../etc-examples', import.meta.url))
const agentsIni = readFileSync(join(examples, 'agents.ini'), 'utf8')
/** Folders with complete examples. Only the file authkeys is missing in them. */
const recipes = [
  'address-only',
  'containers',
  'four-nodes/application',
  'four-nodes/database',
  'haproxy-pair',
  'monitoring-spare',
  'mysql-pair',
  'naemon-workers',
  'nagios-drbd',
  'nagios-workers',
  'nfs-drbd',
  'postgresql-drbd',
]
/** Problems that are expected here: wrong owners and modes of files, missing interfaces and scripts, and the published key. */
const ofThisPlace = ['HA003', 'HA141', 'HA218', 'HA210', 'HA311', 'HA312', 'HA316']
/** The agents.ini of the examples with all settings that are commented out, except those for databases, switched on. */
const allWritten = agentsIni.split('# --- Databases')[0]!.replace(/^#(\w+ =|\[\w+\]$)/gm, '$1')

describe('etc-examples', () => {
  test('passes tandem check, except for problems that come from the location of the files', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'tandem-examples-'))
    try {
      cpSync(examples, dir, { recursive: true })
      const { output } = await runCheck({ configDir: dir, node: 'alpha', format: 'json', color: false })
      const { problems } = JSON.parse(output) as { problems: { code: string; level: string }[] }
      expect(problems.filter(({ code }) => !ofThisPlace.includes(code))).toEqual([])
    } finally {
      rmSync(dir, { recursive: true })
    }
  })

  test.each(recipes)('the recipe %s passes tandem check', async recipe => {
    const dir = mkdtempSync(join(tmpdir(), 'tandem-recipe-'))
    try {
      cpSync(join(examples, recipe), dir, { recursive: true })
      cpSync(join(examples, 'authkeys'), join(dir, 'authkeys'))
      const logins = readFileSync(join(examples, 'mysql-pair/tandem.cnf'), 'utf8')
      writeFileSync(join(dir, 'tandem.cnf'), logins.replace(/\/etc\/mysql\/.*\.pem/g, join(dir, 'fence.key')))
      for (const name of ['authkeys', 'agents.ini', 'tandem.cnf'])
        if (existsSync(join(dir, name))) chmodSync(join(dir, name), 0o600)
      const ini = join(dir, 'agents.ini')
      if (existsSync(ini)) writeFileSync(ini, readFileSync(ini, 'utf8').replace('/etc/mysql/', `${dir}/`))
      const haCf = join(dir, 'ha.cf')
      writeFileSync(join(dir, 'fence.key'), 'secret\n', { mode: 0o600 })
      writeFileSync(haCf, readFileSync(haCf, 'utf8').replaceAll('@/etc/ha.d/', `@${dir}/`))
      const [node] = /^node (\S+)/m.exec(readFileSync(join(dir, 'ha.cf'), 'utf8'))!.slice(1)
      const { output } = await runCheck({ configDir: dir, node: node!, format: 'json', color: false })
      const { problems } = JSON.parse(output) as { problems: { code: string; level: string }[] }
      expect(problems.filter(({ code }) => !ofThisPlace.includes(code))).toEqual([])
    } finally {
      rmSync(dir, { recursive: true })
    }
  })

  test.each(['mysql-pair', 'four-nodes/database'])(
    'in %s a primary is off before it confirms a commit alone',
    recipe => {
      const text = ['ha.cf', 'agents.ini'].map(name => readFileSync(join(examples, recipe, name), 'utf8')).join('')
      const seconds = (key: string): number => Number(new RegExp(`^${key}[ =]+(\\d+)s?$`, 'm').exec(text)?.[1])
      expect(text.match(/^(fence \w+|unfenced_takeover)/gm)).toEqual(['fence db1', 'fence db2'])
      expect(seconds('semi_sync_timeout')).toBeGreaterThan(seconds('deadtime') + 2 * seconds('fence_turn'))
    },
  )

  test('the values in agents.ini take effect', () => {
    expect(read(agentsIni).settings?.operations.get('web')).toMatchObject({
      startTimeoutMs: 120_000,
      stopTimeoutMs: 60_000,
      retries: 1,
      failoverLimit: usualOperations.failoverLimit,
    })
  })

  test('agents.ini explains every key that all resources have', () => {
    for (const { name } of operationKeys) expect(agentsIni).toMatch(new RegExp(`^#?${name} = `, 'm'))
  })

  test('agents.ini explains every key of each agent, with its default', () => {
    for (const { name, default: usual } of mysqlKeys) {
      expect(agentsIni).toMatch(new RegExp(`^#${name} = `, 'm'))
      if (usual !== undefined) expect(agentsIni).toContain(`#${name} = ${usual}\n`)
    }
  })

  test('the commented lines of agents.ini show the defaults', () => {
    const { settings, problems } = read(allWritten)
    expect(problems.map(({ code }) => code)).toEqual(['HA408']) // the section [Filesystem] matches no resource of the example
    const address = settings!.operations.get('IPaddr2::10.0.0.100/24/eth0')!
    const limits = { monitorTimeoutMs: 20_000, startTimeoutMs: 600_000, stopTimeoutMs: 600_000 }
    // Only a failover_limit that is written ends the new attempts, even if it has the usual value.
    expect(address).toEqual({ ...usualOperations, ...limits, isLimitWritten: true })
  })

  test('every default can be read', () => {
    for (const key of operationKeys)
      if (key.default !== undefined) expect(readKeyValue(key, key.default)).toHaveProperty('value')
    expect(operationsWith(new Map(), []).monitorIntervalMs).toBe(10_000)
  })
})

function read(text: string) {
  const files = { ...readFiles(examples), agentsIni: { name: 'agents.ini', text } }
  const authKeys = { ...files.authKeys, mode: 0o600, uid: 0 }
  const reading = readSettings(
    { ...files, authKeys },
    { nodeName: 'alpha', hasScript: () => true, factsOf: agentFacts.factsOf },
  )
  return { ...reading, problems: reading.problems.filter(({ file }) => file === 'agents.ini') }
}
