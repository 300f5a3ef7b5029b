/** A node whose settings would start other data than those of the node that serves. */
import { expect, test } from 'vitest'
import type { Host } from '../../../src/agents/base/host.ts'
import { choiceIn } from '../../../src/common/serviceFiles.ts'
import type { NodeId } from '../../../src/common/types.ts'
import { otherData } from '../../../src/daemon/resources/otherData.ts'
import { compareChoices } from '../../../src/features/sameSettings/dataChoices.ts'
import { filesInMemory } from '../../agents/drbd/fakeDrbd.ts'
import { settingsOf } from '../../config/reading.ts'
import { installed } from '../../madeUpHost/host.ts'

installed({})

const startConf = '/etc/postgresql/15/main/start.conf'
const mainConf = '/etc/postgresql/15/main/postgresql.conf'
const before = { [startConf]: 'auto', [mainConf]: "data_directory = '/var/lib/postgresql/15/main'" }
const upgraded = { ...before, [startConf]: '# auto: start it\nmanual', '/etc/postgresql/16/main/start.conf': 'auto' }
type Files = Record<string, string>

const inventoryOf = (files: Files) =>
  new Map(Object.entries(files).map(([path, text]) => [`choice ${path}`, choiceIn(path, text)!]))

/** beta, which waits while alpha owns the group. */
function waitingNode(service = 'postgresql', lasting = filesInMemory()) {
  const read = settingsOf({ haResources: `alpha name=db Filesystem::/dev/sdb::/var/lib/postgresql ${service}\n` })
  const settings = { ...read, self: 'beta' }
  const group = settings.groups[0]!
  const node = { files: before as Files }
  const tool = otherData({ lasting, read: (path: string) => node.files[path], note: () => {} } as unknown as Host)
  return Object.assign(node, {
    lasting,
    copies: tool.asCopies([group.name]),
    group: group.name,
    refusal: () => tool.whyNoStart(group.name)?.text,
    /** @param files those of alpha; undefined: it is not heard. */
    hear(files: Files | undefined, state = 'running') {
      const cluster = {
        config: { self: 'beta' },
        groups: new Map([[group.name, { assignment: { owner: 'alpha' } }]]),
        members: { peers: new Map([['alpha', { report: { claims: new Map([[group.name, { state }]]) } }]]) },
      }
      const tools = { settings, facts: { of: () => files && inventoryOf(files) }, host: { use: () => tool } }
      compareChoices(tools as never, cluster as never, group, inventoryOf(node.files))
    },
  })
}

test('after pg_upgradecluster on alpha, beta refuses a start and a move, and says why', () => {
  const beta = waitingNode()
  beta.hear(upgraded)
  expect(beta.refusal()).toContain(`${startConf} says "manual" only on alpha`)
  expect(beta.copies.whyNoMove(beta.group, 'beta' as NodeId)).toBe(beta.refusal())
  expect(beta.copies.lacking(beta.group)).toBe(beta.refusal())
  expect(beta.copies.problems()).toMatchObject([{ level: 'error', fix: expect.stringContaining('settings of alpha') }])
})

test('it still refuses when alpha is gone, and after a reboot, until its own file is corrected', () => {
  const beta = waitingNode()
  beta.hear(upgraded)
  beta.hear(undefined)
  const booted = waitingNode('postgresql', beta.lasting)
  booted.hear(undefined, 'stopped')
  expect([beta.refusal(), booted.refusal()]).toEqual([expect.any(String), expect.any(String)])
  booted.files = upgraded
  expect(booted.refusal()).toBeUndefined()
})

test('its file keeps the keys that other releases read', () => {
  const beta = waitingNode()
  beta.hear(upgraded)
  const stored = { version: 1, server: 'alpha', heir: 'beta', choices: { [startConf]: 'manual' } }
  expect(JSON.parse(beta.lasting.read('other-data-db.json')!)).toEqual(stored)
})

test.each(['running', 'stopped'])('it no longer refuses when alpha has gone back, and the group is %s', state => {
  const beta = waitingNode()
  beta.hear(upgraded)
  beta.hear(upgraded, state)
  expect(beta.refusal()).toBeDefined()
  beta.hear(before, state)
  expect([beta.refusal(), beta.lasting.read('other-data-db.json')]).toEqual([undefined, undefined])
})

test('another data_directory is refused too', () => {
  const beta = waitingNode('postgresql@15-main')
  beta.hear({ ...before, [mainConf]: "data_directory = '/var/lib/postgresql/new'" })
  expect(beta.refusal()).toContain('data_directory = /var/lib/postgresql/new')
})

test.each<[string, Files, string?, string?]>([
  ['one more cluster', { ...before, '/etc/postgresql/16/main/start.conf': 'auto' }],
  ['another spelling', { ...before, [mainConf]: 'data_directory "/var/lib/postgresql/15/main/"  # here' }],
  ['a release that tells no choices', {}],
  ['a node that does not serve', upgraded, 'postgresql', 'stopped'],
  ['a start.conf that the unit does not read', upgraded, 'postgresql@15-main'],
  ['the files of a service of another group', upgraded, 'nfs-server'],
])('%s prevents no start', (_what, files, service, state) => {
  const beta = waitingNode(service)
  beta.hear(files, state)
  expect(beta.refusal()).toBeUndefined()
})
