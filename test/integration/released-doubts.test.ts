/** Files with doubtful lines mean the same to the release d90248b0 and to the present code. */
import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { readSettings } from '../../src/config/readSettings.ts'
import type { Settings } from '../../src/config/settings.ts'
import type { Status } from '../../src/protocol/status.ts'
import { doubtful } from '../config/doubtfulFiles.ts'
import { anyHost, filesOf } from '../config/reading.ts'
import { encodings } from '../config/variants.ts'
import { needs } from '../needs.ts'
import { builtRelease, history, withRelease } from '../released/releases.ts'
import {
  calls,
  clean,
  configure,
  key,
  peer,
  restartManager,
  runs,
  startDaemon,
  type TestNode,
  type,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const release = 'd90248b0'
const limitMs = 60_000

describe(`as ${release}`, needs(history(release)), () => {
  let readAsReleased: typeof readSettings
  useNodes()
  beforeAll(async () => {
    readAsReleased = (await import(join(builtRelease(release), 'src/config/readSettings.ts'))).readSettings
  }, 300_000)

  const meaningOf = ({ configDigest, groupsDigest, keys, groups, timing, fences, respawn, clusterName }: Settings) => [
    ...[configDigest, groupsDigest, keys, groups, timing, fences, respawn, clusterName],
  ]

  test.each(Object.entries(doubtful))('%s means what it meant', (_, { texts }) => {
    const [was, now] = [readAsReleased, readSettings].map(read => meaningOf(read(filesOf(texts), anyHost).settings!))
    expect(now).toEqual(was)
  })

  describe('with real daemons', () => {
    beforeEach(() => clean(testbed))

    const haCf = 'keepalive 200ms\ndeadtime 10,8\ninitdead 30\nbcast eth0\nauto_failback off\nnode alpha beta\n'
    const haresources = 'alpha svc::web\nbeta svc::one \\\nalpha svc::two\n'
    const doubtsIn = ({ problems }: Status): string[] =>
      problems.flatMap(({ level, text }) => /(?<=\/)[\w.]+(:\d+)?(?=:)/.exec(text)?.[0].concat(` ${level}`) ?? [])

    function configureDoubtful(node: TestNode): void {
      configure(node, { haCf, haresources })
      writeFileSync(join(node.configDir, 'authkeys'), Buffer.from('auth 1\n1 sha1 größer-als-sechzehn\n', 'latin1'))
      symlinkSync('/nowhere/agents.ini', join(node.configDir, 'agents.ini'))
    }

    test('a mixed pair agrees; the files survive an upgrade and a restart, but no reload', async () => {
      for (const node of [alpha, beta]) configureDoubtful(node)
      startDaemon(withRelease(testbed, release), alpha)
      startDaemon(testbed, beta)
      const agrees = (status: Status): boolean =>
        runs('svc::web', 'alpha')(status) &&
        peer(status, status.node === 'alpha' ? 'beta' : 'alpha').state === 'up' &&
        !status.problems.some(({ code, text }) => code === 'FILES' || /differ/.test(text))
      await untilStatus(alpha, 'the start', agrees, limitMs)
      const doubts = ['ha.cf:2 warning', 'haresources:3 warning', 'authkeys:2 warning', 'agents.ini warning']
      expect(doubtsIn(await untilStatus(beta, 'the start', agrees, limitMs))).toEqual(doubts)

      await restartManager(testbed, alpha)
      expect(doubtsIn(await untilStatus(alpha, 'the upgrade', agrees, limitMs))).toEqual(doubts)
      const refused = await type(alpha, 'reload')
      expect(refused.code).toBe(1)
      expect(refused.out + refused.err).toContain('write deadtime 10.8')

      // A change that a restart brings into force passes the checks of a reload, but not those for doubts.
      writeFileSync(join(alpha.configDir, 'ha.cf'), `\n${haCf}`)
      await restartManager(testbed, alpha)
      await untilStatus(alpha, 'the change', now => agrees(now) && doubtsIn(now)[0] === 'ha.cf:3 warning', limitMs)
      expect(calls(alpha).filter(call => call.endsWith('web'))).toEqual(['start web'])
    }, 240_000)

    test('files from Windows agree with plain ones on the released node', async () => {
      const texts = { 'ha.cf': haCf.replace('10,8', '8'), haresources: 'alpha svc::web\n', authkeys: key('5') }
      for (const node of [alpha, beta]) configure(node, { haCf: texts['ha.cf'], haresources: texts.haresources })
      const encode = encodings['UTF-16LE with a byte order mark']!
      for (const [name, text] of Object.entries(texts))
        writeFileSync(join(alpha.configDir, name), encode(text.replaceAll('\n', '\r\n')))
      startDaemon(testbed, alpha)
      startDaemon(withRelease(testbed, release), beta)
      const isWell = (status: Status): boolean => runs('svc::web', 'alpha')(status) && status.state === 'ok'
      for (const node of [alpha, beta]) await untilStatus(node, 'the start', isWell, limitMs)
      expect((await type(alpha, 'reload')).code).toBe(0)
    }, 180_000)
  })
})
