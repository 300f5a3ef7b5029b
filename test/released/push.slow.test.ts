/** `tandem push` on alpha, while beta has an earlier release. The code of that release answers for beta; no daemon runs. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import about from '../../package.json' with { type: 'json' }
import type { Failure } from '../../src/common/failure.ts'
import { readPresent } from '../../src/files/configuration.ts'
import { readShared } from '../../src/files/sharedFiles.ts'
import type { Member } from '../../src/tools/change/member.ts'
import { perform } from '../../src/tools/change/nodeSide.ts'
import { push } from '../../src/tools/change/push.ts'
import { rotateKey } from '../../src/tools/change/rotateKey.ts'
import type { ChangeSession } from '../../src/tools/change/session.ts'
import { goodKeys } from '../config/reading.ts'
import { installed } from '../madeUpHost/host.ts'
import { needs } from '../needs.ts'
import { moduleOf } from './readers.ts'
import { history, latestRelease } from './releases.ts'

installed({})

const dir = mkdtempSync(join(tmpdir(), 'tandem-push-'))
afterAll(() => rmSync(dir, { recursive: true }))

type Texts = Readonly<Record<string, string>>
const usual = {
  'ha.cf': 'node alpha beta\nbcast lo\ndeadtime 10\nauto_failback on\nsplit_policy take\n',
  haresources: 'alpha 10.0.0.100/24/lo\n',
  authkeys: goodKeys,
}
const withLine = (line: string): Texts => ({ 'ha.cf': `${usual['ha.cf']}${line}\n` })

/** A node that answers the request `check`. Any other request might change something, and fails the test. */
function nodeWith(name: string, texts: Texts, answer: typeof perform, more: Partial<Member> = {}) {
  const configDir = mkdtempSync(join(dir, name))
  mkdirSync(join(configDir, 'resource.d'))
  for (const [file, text] of Object.entries({ ...usual, ...texts, nodeinfo: `${name}\n` }))
    writeFileSync(join(configDir, file), text, { mode: 0o600 })
  async function ask(verb: 'check', args: object): Promise<unknown> {
    expect(verb).toBe('check')
    const outcome = await answer({ configDir, stateDir: `${configDir}.state`, runDir: dir }, verb, args)
    return 'why' in outcome ? expect.fail(outcome.why) : outcome.answer
  }
  const version = answer === perform ? about.version : '0.5.0'
  const member = { name, files: readShared(configDir), past: {}, isLoaded: false, version, ask, ...more } as Member
  return { member, configDir }
}

async function typed(command: typeof push, texts: Texts, beta: Member): Promise<string> {
  const { member: here, configDir } = nodeWith('alpha', texts, perform)
  let said = ''
  const session = {
    here,
    configDir,
    settings: readPresent(configDir, undefined).settings,
    named: [],
    flags: { dryRun: true, overwrite: true },
    terminal: { out: (text: string) => (said += text) },
    members: async () => [here, beta],
  }
  return command(session as unknown as ChangeSession).then(
    () => said,
    ({ message, code }: Failure) => `${message} (${code})`.replaceAll(/\/\S*\/(?=ha|agents)/g, ''),
  )
}

const refusal = (line: string): string => `beta has Tandem 0.5.0, which cannot read what alpha (${about.version}) can:
  ${line}
Nothing was changed. Upgrade Tandem on beta first, or leave out these lines until then. (1)`

describe('push beside the latest release', needs(history(latestRelease), 'root'), () => {
  let old: typeof perform
  beforeAll(async () => {
    old = (await moduleOf<{ perform: typeof perform }>(latestRelease, 'src/tools/change/nodeSide.ts')).perform
  })
  const pushed = (texts: Texts, there: Texts = {}): Promise<string> =>
    typed(push, texts, nodeWith('beta', there, old).member)

  test('goes on with lines that beta reads, also if both warn about them', async () => {
    expect(await pushed(withLine('env A=b'))).toMatch(/beta: .*env has no effect.*write ha.cf/s)
    expect(await pushed({ haresources: 'alpha 10.0.0.100/24/lo absent\n' })).toMatch(/HA210.*write haresources/s)
  })

  test('reports a mistake as a mistake', async () => {
    expect(await pushed(withLine('initdead 1m 30s'))).toMatch(/^the new files have errors:\n {2}alpha: /)
  })
})

describe('a made-up earlier release', needs('root'), () => {
  const betaThat = (edit: (checked: never) => object): Member =>
    nodeWith('beta', {}, async (...args) => {
      const { answer } = (await perform(...args)) as { answer: never }
      return { answer: { ...(answer as object), ...edit(answer) } }
    }).member
  const texts = withLine('failback_delay 5m')

  test.each([
    ['ha.cf:6', 'unknown directive "failback_delay"', 'HA101'],
    ['agents.ini:3', 'unknown key "check_text"', 'HA404'],
  ])('that does not know %s', async (place, text, code) => {
    const beta = betaThat(() => ({
      errors: [`/etc/ha.d/${place}:1: error: ${text}: it is unknown; remove it [${code}]`],
    }))
    expect(await typed(push, texts, beta)).toBe(refusal(`${place}: ${text}`))
  })

  test('that ignores a line with a warning', async () => {
    const warnings = ['/etc/ha.d/ha.cf:6:1: warning: failback_delay has no effect: it is not built; remove it [HA111]']
    expect(
      await typed(
        push,
        texts,
        betaThat(() => ({ warnings })),
      ),
    ).toBe(refusal('ha.cf:6: failback_delay has no effect'))
  })

  test('that misreads a line without a word', async () => {
    const beta = betaThat(({ before }) => ({ digests: before }))
    expect(await typed(push, texts, beta)).toBe(refusal('ha.cf:6: it has another meaning there'))
  })

  test('whose objection may be about its host is quoted in full', async () => {
    const errors = ['/etc/ha.d/ha.cf:2:7: error: no interface lo: this host lacks it; write eth0 [HA141]']
    expect(
      await typed(
        push,
        texts,
        betaThat(() => ({ errors })),
      ),
    ).toMatch(/beta: ha.cf:2:7: error: no interface lo.*write eth0.*If these lines need the newer release, upgrade/s)
  })
})

test.each([push, rotateKey])(
  '%o changes nothing while a daemon is older than its files',
  needs('root'),
  async command => {
    const status = { version: '0.5.0', nodes: [], groups: [] } as never
    const beta = nodeWith('beta', {}, perform, { status, isLoaded: true }).member
    expect(await typed(command, withLine('exact_lease off'), beta)).toBe(
      `nothing was changed, because Tandem ${about.version} is installed on beta, but 0.5.0 still runs; first type there: systemctl restart tandemd (4)`,
    )
  },
)
