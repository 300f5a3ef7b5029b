/** The pure parts of `tandem push`, `tandem node` and `tandem key rotate`. test/changes has the commands on real nodes. */
import { describe, expect, test } from 'vitest'
import type { NodeId } from '../../../src/common/types.ts'
import { sinceLastEqual } from '../../../src/files/pastVersions.ts'
import { withText } from '../../../src/files/sharedFiles.ts'
import { differenceOf } from '../../../src/tools/change/difference.ts'
import {
  withAddresses,
  withNode,
  withoutAddresses,
  withoutHome,
  withoutNode,
} from '../../../src/tools/change/editNodes.ts'

// Each letter is a version of a file, and the last one is the present version. `-` is a missing file.
test.each([
  ['ab', 'a', 'unchanged'],
  ['abc', 'a', 'unchanged'],
  ['aba', 'ab', 'unchanged'],
  ['a', '-', 'unchanged'],
  ['ab', 'ac', 'changed'],
  ['a', 'ab', 'changed'],
  ['abc', 'aba', 'changed'],
  ['a', 'a-', 'changed'],
  ['a', 'b', 'unknown'],
])('a push from a node with the versions %s to one with %s: %s', (source, target, verdict) => {
  const fileOf = (versions: string) => ({
    now: versions.at(-1)!.replace('-', 'missing'),
    past: [...versions.replace('-', '')],
  })
  expect(sinceLastEqual(fileOf(source), fileOf(target))).toBe(verdict)
})

describe('the edits of the files', () => {
  const add = (haCf: string, homes: string, more = {}): string =>
    withNode(haCf, { name: 'c', isWitness: false, fence: undefined, ...more }, [...homes] as NodeId[])

  test.each([
    ['node a b # both\n', 'a', {}, 'node a b c # both\nspare b c\n'],
    ['node a\nnode b\n', 'ab', {}, 'node a\nnode b c\nspare c\n'],
    ['node a b\n', 'a', { isWitness: true }, 'node a b\nwitness c\n'],
    ['node a b v\nspare b\n', 'a', {}, 'node a b v c\nspare b c\n'],
    ['node a b\nfence a x\n', 'ab', { fence: 'y ip=3' }, 'node a b c\nspare c\nfence a x\nfence c y ip=3\n'],
  ])('a node is added to %j, once, and removed again', (haCf, homes, more, wanted) => {
    expect(add(haCf, homes, more)).toBe(wanted)
    expect(add(wanted, homes, more)).toBe(wanted)
    expect(withoutNode(wanted, 'c')).toBe(haCf)
  })

  test('a node is removed from a list with commas, and from ucast lines that name it', () => {
    expect(withoutNode('node a,C,b\nucast eth0 c\nucast eth1 a c\n', 'c')).toBe('node a,b\nucast eth1 a\n')
  })

  test('the groups of a removed node get the first spare as their home', () => {
    const haresources = '# c\nc web \\\n  c\na db\n'
    expect(withoutHome(haresources, 'c', 'node a b c\nspare b\n')).toBe('# c\nb web \\\n  c\na db\n')
  })

  test('ucast lines follow the addresses of the nodes', () => {
    const haCf = 'ucast eth0 10.0.0.1\nucast6 eth1 fd00::1\nbcast eth2\n'
    const own = { eth0: ['fe80::3', '10.0.0.3'], eth1: ['fe80::3', 'fd00::3'], eth2: ['10.2.0.3'] }
    const added = 'ucast eth0 10.0.0.1\nucast eth0 10.0.0.3\nucast6 eth1 fd00::1\nucast6 eth1 fd00::3\nbcast eth2\n'
    expect(withAddresses(haCf, 'c', own)).toBe(added)
    expect(withAddresses(added, 'c', own)).toBe(added)
    expect(withoutAddresses(added, [{ eth0: ['10.0.0.1'], eth1: ['fd00::1'] }])).toBe(haCf)
    expect(withoutAddresses(added, [{ eth0: ['192.168.0.1'] }])).toBe(added)
  })

  test.each([
    ['ens18', 'ens19'],
    ['eth1', 'eth0'],
  ])('the ucast lines to a new machine with %s and %s name the interfaces of the sender', (clients, cable) => {
    const lines = (n: number) =>
      [`${clients} 10.0.0.1`, `eth0 10.0.0.${n}`, `${cable} 10.1.0.1`, `eth1 10.1.0.${n}`].map(
        words => `ucast ${words}`,
      )
    const alpha = { eth0: ['10.0.0.1'], eth1: ['10.1.0.1'] }
    for (const n of [2, 5]) {
      const beta = { [clients]: [`10.0.0.${n}`], [cable]: [`10.1.0.${n}`] }
      const edited = withAddresses(withoutAddresses(lines(2).join('\n'), [alpha, beta]), 'beta', beta, [alpha])
      expect(edited.split('\n').sort()).toEqual(lines(n).sort())
    }
  })
})

test.each([
  ['authkeys', '1 sha1 SECRET'],
  ['fence.key', 'SECRET'],
  ['ha.cf', 'fence a fence_x ip=1 passwd=SECRET'],
  ['agents.ini', 'password = two SECRET words'],
  ['resource.d/db', 'DB_PASSWORD="a SECRET"'],
  ['resource.d/db', 'MYSQL_PWD=SECRET'],
  ['resource.d/db', 'OPTIONS="--password=SECRET"'],
  ['ha.cf', 'fence beta fence_ipmilan hexadecimal_kg=SECRET'],
  ['agents.ini', 'community = a SECRET'],
  ['agents.ini', 'options = user=ha password=a SECRET'],
  ['haresources', 'alpha db::admin::SECRET'],
  ['haresources', '#alpha ocf::own:db::url=db://h/?SECRET'],
  ['ha.cf', 'respawn root /bin/daemon --login SECRET'],
  ['ha.cf', '# alert program /bin/tell SECRET'],
  ['ha.cf', 'stonith_host alpha apc host me SECRET'],
  ['agents.ini', '[db::admin::SECRET]'],
  ['agents.ini', 'check = http://web/hooks/xSECRET7a/up'],
])('the difference of %s shows no secret', async (name, line) => {
  const fileOf = (text: string) => withText({ base64: '', mode: 0o600 }, text)
  expect(differenceOf(name, fileOf('old\n'), fileOf(`${line}\n`))).toMatch(/^(?!.*SECRET).+$/s)
})
