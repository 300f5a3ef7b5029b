/** A database role in haresources: what ha.cf and agents.ini have to say with it. */
import { describe, expect, test } from 'vitest'
import { describeSettings } from '../../../src/cli/check/check.ts'
import { hostFacts } from '../../../src/files/readFiles.ts'
import { briefly, haCfWith, read } from '../../config/reading.ts'

const { agentKeys, settingsProblem, movesData } = hostFacts('/nowhere', () => undefined, 'alpha')
const host = { agentKeys: agentKeys!, settingsProblem: settingsProblem!, movesData: movesData! }
const haResources = 'alpha 10.0.0.9/24/eth0 mysqlrole::main\nbeta web\n'
const agentsIni = '[mysqlrole::main]\ndatabases = alpha=10.0.0.1 beta=10.0.0.2\n'
/** Without this line, `tandem check` warns that nothing protects the data. */
const accepted = 'unfenced_takeover yes'
const check = (texts: object, nodeName = 'alpha') =>
  read({ haCf: haCfWith(accepted), haResources, agentsIni, ...texts }, { ...host, nodeName })

describe('auto_failback', () => {
  test('off is accepted', () => expect(briefly(check({}))).toEqual([]))

  test.each([
    ['on', ['error HA221 1:24']],
    ['legacy', ['warning HA151 8:15', 'error HA221 1:24']],
  ])('%s is refused at the word of the role', (word, problems) => {
    const reading = check({ haCf: haCfWith(accepted, `auto_failback ${word}`) })
    expect(briefly(reading)).toEqual(problems)
    expect(reading.problems.at(-1)).toMatchObject({
      fix: expect.stringContaining('write "auto_failback off" in ha.cf'),
    })
    expect(reading.settings).toBeUndefined()
  })

  test('on is accepted without a database role', () => {
    expect(
      briefly(check({ haCf: haCfWith('auto_failback on'), haResources: 'alpha web\n', agentsIni: undefined })),
    ).toEqual([])
  })
})

describe('databases', () => {
  test.each([
    [undefined, ['error HA414 0:0'], '[mysqlrole::main], databases: no value'],
    ['[mysqlrole]\nmax_lag = 5s\n', ['error HA414 1:2'], 'databases: no value'],
    [
      '[default]\nretries = 1\n[mysqlrole]\nmax_lag = 5s\n[mysqlrole::main]\ndatabases = x\n',
      ['error HA414 5:2'],
      '"x" is not NODE=ADDRESS:PORT',
    ],
    ['[mysqlrole]\ndatabases = beta=b gamma=c\n', ['error HA414 1:2'], 'alpha is missing'],
    ['[mysqlrole]\nmaxlag = 3\n', ['error HA414 1:2', 'error HA404 2:1'], 'databases: no value'],
  ])('%j', (text, problems, says) => {
    const reading = check({ agentsIni: text })
    expect(briefly(reading)).toEqual(problems)
    expect(reading.problems.find(({ code }) => code === 'HA414')?.text).toContain(says)
  })
})

test('a node that only votes needs no databases, scripts and interfaces', () => {
  const haCf = haCfWith('node alpha beta gamma', 'spare beta')
  const texts = { haCf, haResources: 'alpha 10.0.0.9/24/eth7 mysqlrole::main web\n', agentsIni }
  const around = { ...host, interfaces: ['lo', 'eth0', 'eth1'], hasScript: (name: string) => name === 'mysqlrole' }
  const ofResources = (nodeName: string) =>
    briefly(read(texts, { ...around, nodeName })).filter(text => / HA(2|4)/.test(text))
  expect(ofResources('gamma')).toEqual([])
  expect(ofResources('beta')).toEqual(['warning HA218 1:19', 'warning HA210 1:40'])
})

test('a third node without a database is an error on all nodes, until ha.cf says that it only votes', () => {
  const texts = { haResources: 'alpha 10.0.0.9/24/eth0 mysqlrole::main\n', agentsIni }
  const problemOn = (nodeName: string, ...lines: readonly string[]) =>
    check({ ...texts, haCf: haCfWith('node alpha beta gamma', ...lines) }, nodeName).problems.find(
      ({ level }) => level === 'error',
    )
  for (const node of ['alpha', 'beta', 'gamma']) {
    expect(problemOn(node)).toMatchObject({
      code: 'HA414',
      text: 'agents.ini, [mysqlrole::main], databases: gamma is missing',
      fix: 'add "gamma=ADDRESS:3306" or, if gamma should only vote, write in ha.cf: spare alpha beta',
    })
    expect(problemOn(node, 'spare alpha beta')).toBeUndefined()
  }
})

test('tandem check shows the settings that only this agent has, with the unit of each time', () => {
  const { settings } = check({ agentsIni: `${agentsIni}max_lag = 1500ms\ndrain_timeout = 1m\n` })
  expect(describeSettings(settings!)).toMatch(/ mysqlrole::main: databases .*, max_lag 1\.5 s, drain_timeout 60 s, /)
})
