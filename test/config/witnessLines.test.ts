/** The lines of ha.cf and the key that a witness gets, as the hosts read them. */
import { expect, test } from 'vitest'
import { type Directive, directives } from '../../src/config/directives.ts'
import { readSettings } from '../../src/config/readSettings.ts'
import { linesForWitness, secretLinesIn } from '../../src/config/witnessLines.ts'
import { witnessAuthKeys } from '../../src/files/witnessKeys.ts'

const key = `auth 1\n1 sha256 ${'5a'.repeat(32)}\n`
const plain = `node alpha,beta
witness gamma
keepalive 1
warntime 4
deadtime 10
initdead 40
udp eth0
ping 10.0.0.254
deadping 8
auto_failback on
failback_delay 60
respawn hacluster /usr/lib/heartbeat/ipfail
alert mail ops@example.com
alert program /usr/local/bin/page
`
const secrets = `# root password=MARK1
cluster web # token=MARK2
fence alpha fence_ipmilan ip=10.1.0.11 username=ha password=MARK3
fence beta fence_ipmilan ip=10.1.0.12 username=ha passwd=MARK4 + fence_apc ip=10.1.0.9 plug=2 password=@/etc/ha.d/apc
failed_stop fence
alert program /usr/local/bin/page MARK5
respawn root /usr/local/bin/agent MARK6
env TOKEN=MARK7
`

function read(nodeName: string, haCf: string, authKeys = key) {
  const file = (name: string, text: string) => ({ name, text })
  const files = { haCf: file('ha.cf', haCf), haResources: file('haresources', 'alpha 10.0.0.9\n') }
  return readSettings({ ...files, authKeys: file('authkeys', authKeys) }, { nodeName, hasScript: () => true })
}
const digestOn = (name: string, haCf: string) => read(name, haCf).settings!.configDigest

test('a witness gets no comment, no fence line and no arguments of programs', () => {
  expect(linesForWitness(plain + secrets)).toBe(`${plain}cluster web\n`)
  expect(secretLinesIn(plain + secrets)).toEqual(['#', 'fence', 'alert', 'respawn', 'env'])
  expect(secretLinesIn(linesForWitness(plain + secrets))).toEqual([])
})

test('a fence line is named for each secret that messages hide', () => {
  for (const name of ['access_key', 'auth', 'key', 'pw'])
    expect(secretLinesIn(`fence alpha fence_aws ${name}=Zq5access\n`), name).toEqual(['fence'])
  expect(secretLinesIn('fence alpha fence_aws access_key=@/etc/ha.d/aws plug=1\n')).toEqual([])
})

test('of the directives that work, only these are held back: a new one needs a choice', () => {
  const supported = Object.keys(directives).filter(name => directives[name as Directive].support.is === 'supported')
  const heldBack = supported.filter(name => linesForWitness(`${name} a b c`) === '')
  expect(heldBack).toEqual(['lone_start', 'respawn', 'alert', 'fence', 'fence_turn', 'failed_stop'])
})

test('the nodes know the digest of the lines that the witness gets', () => {
  expect(digestOn('gamma', linesForWitness(plain))).toBe(digestOn('alpha', plain))
  expect(digestOn('gamma', linesForWitness(plain + secrets))).toBe(
    read('alpha', plain + secrets).settings!.witnessDigest,
  )
})

test('the key of a witness is an error on a node', () => {
  const own = witnessAuthKeys(read('alpha', plain).settings!.keys, 'gamma')
  expect(own).not.toContain('5a5a')
  expect(read('gamma', plain, own).settings!.keys.send).toBe(129)
  expect(read('alpha', plain, own).problems).toContainEqual(expect.objectContaining({ code: 'HA305', level: 'error' }))
})
