import { describe, expect, test } from 'vitest'
import type { NodeId } from '../../src/common/types.ts'
import type { Owned } from '../../src/config/inputs.ts'
import { parameterOf } from '../../src/daemon/state/settingsFor.ts'
import { briefly, goodHaCf, haCfWith, read, settingsOf } from './reading.ts'

const alpha = 'fence alpha fence_apc ip=10.1.0.20 password=geheim plug=1'
const beta = 'fence beta fence_apc ip=10.1.0.20 password=geheim plug=2'
const fenced = { haCf: haCfWith(alpha, `${beta}\n${beta.replace('plug=2', 'plug=3')} + fence_wti ip=10.1.0.21 plug=2`) }

describe('fence lines', () => {
  test('several lines of a node stay in their order, and "+" joins programs', () => {
    const ways = settingsOf(fenced).fences.get('beta' as NodeId)!
    expect(ways.map(way => way.map(({ program, parameters }) => [program, parameters.get('plug')]))).toEqual([
      [['fence_apc', '2']],
      [
        ['fence_apc', '3'],
        ['fence_wti', '2'],
      ],
    ])
  })

  test('without them there is no fencing', () => expect(settingsOf({}).fences.size).toBe(0))

  test('the order of the node lines counts only with them', () => {
    const reversed = (haCf: string) =>
      settingsOf({ haCf: `node beta\n${haCf.replace(/^node .*$/gm, '')}\nnode alpha\n` }).reversed
    expect([reversed(fenced.haCf), reversed(goodHaCf), settingsOf(fenced).reversed]).toEqual([
      true,
      undefined,
      undefined,
    ])
  })

  test('failed_stop fence needs them', () =>
    expect(briefly(read({ haCf: haCfWith('failed_stop fence') }))).toContain('error HA179 8:13'))

  test('each node needs one', () => {
    const { settings, problems } = read({ haCf: haCfWith(alpha) })
    expect(settings).toBeUndefined()
    expect(problems.find(({ code }) => code === 'HA179')).toMatchObject({
      text: 'there is no fence line for beta',
      fix: 'write a line for it, such as: fence beta fence_apc ip=... password=****** plug=...',
    })
  })

  test('two nodes cannot have the same plug', () =>
    expect(briefly(read({ haCf: haCfWith(alpha, beta.replace('plug=2', 'plug=1')) }))).toContain('error HA179 9:12'))

  test.each(['fence_scsi', '/usr/sbin/fence_scsi'])('%s is refused, because it does not switch off a node', program =>
    expect(briefly(read({ haCf: haCfWith(alpha.replace('fence_apc', program), beta) }))).toContain('error HA174 8:13'),
  )

  test('a network failure between two nodes then harms nothing, so there is no warning about it', () => {
    const codesOf = (haCf: string) => read({ haCf }).problems.map(({ code }) => code)
    const unchosen = goodHaCf.replace('split_policy take\n', '')
    expect(codesOf(unchosen)).toContain('HA160')
    expect(codesOf(`${unchosen}${alpha}\n${beta}\n`)).not.toContain('HA160')
  })

  test('the cluster starts although a program is missing, or users other than root can change it', () => {
    const missing = read(fenced, { programAt: () => [] })
    expect(missing.settings).toBeDefined()
    expect(briefly(missing)).toContain('warning HA173 8:13')
    const open = read(fenced, { programAt: path => [{ path, uid: 1000, gid: 0, mode: 0o755 }] })
    expect(open.settings).toBeDefined()
    expect(briefly(open)).toContain('warning HA173 8:13')
  })

  test.each<[string, Partial<Owned>, string | undefined]>([
    ['only root can read', {}, undefined],
    ['its group can read', { mode: 0o640 }, 'run: chmod 600 /k'],
    ['another user owns', { uid: 1000 }, 'run: chown root:root /k'],
    ['all users can change', { mode: 0o666 }, 'run: chmod go-w /k'],
  ])('a file with passwords that %s', (_what, owned, fix) => {
    const lines = [alpha, beta].map(line => line.replace('=geheim', '=@/k'))
    const fileAt = (path: string): Owned[] => [{ path, uid: 0, gid: 0, mode: 0o600, ...owned }]
    expect(read({ haCf: haCfWith(lines.join('\n')) }, { fileAt }).problems.map(problem => problem.fix)).toEqual(
      fix === undefined ? [] : [fix],
    )
  })
})

describe('the digest, by which nodes compare their files', () => {
  const digestOf = (...lines: readonly string[]) => settingsOf({ haCf: haCfWith(lines.join('\n')) }).configDigest

  test('covers fence lines', () => {
    expect(digestOf(alpha, beta)).not.toBe(settingsOf({}).configDigest)
    expect(digestOf(alpha, beta)).not.toBe(digestOf(alpha, beta.replace('plug=2', 'plug=3')))
    expect(digestOf(alpha, beta)).not.toBe(digestOf(alpha, beta, 'failed_stop fence'))
    expect(digestOf(alpha, beta)).toBe(digestOf(beta, alpha))
  })

  test('does not depend on passwords, because it is not secret', () =>
    expect(digestOf(alpha, beta)).toBe(digestOf(alpha.replace('geheim', 'secret'), beta)))
})

test('resource scripts and cl_status do not get fence lines', () => {
  const settings = settingsOf(fenced)
  expect(parameterOf(settings, 'fence')).toBeUndefined()
  expect(JSON.stringify([...settings.directives])).not.toContain('geheim')
})
