/** What `tandem check --live` says about configurations of DRBD 9, as the real drbdadm prints them. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import type { BindContext } from '../../../src/agents/base/agent.ts'
import type { NodeId } from '../../../src/common/types.ts'
import { bindDrbd, fakeHost } from './fakeDrbd.ts'
import { configFile, mesh, needsDrbdadm, oneVolume, runDrbdadm, testFolder, threeHosts } from './nine.ts'

const careful = 'options { auto-promote no; quorum majority; on-no-quorum io-error; }'
const handler = 'handlers { fence-peer "/usr/bin/tandem-drbd-fence"; }'
const stonith = 'net { fencing resource-and-stonith; }'
const protects = /^note: DRBD protects/

/** The three connections, with these lines in that between alpha and beta, and in the two to gamma. */
const links = (between: string, toGamma = ''): string => `
  connection { host alpha; host beta; ${between} }
  connection { host alpha; host gamma; ${toGamma} }
  connection { host beta; host gamma; ${toGamma} }`

async function advice(
  resource: string,
  common = careful,
  isLoaded = true,
  more: Partial<BindContext> = {},
): Promise<readonly string[]> {
  const file = configFile(`common { ${common} }\nresource r0 { ${oneVolume} ${resource} }`)
  const { host, drbd, finish } = fakeHost({ version: 9 })
  drbd.answers.set('drbdadm dump', () => runDrbdadm(file, ['dump', 'all']))
  const read = (path: string): string | undefined => {
    if (path !== '/proc/drbd') return readFileSync(path, 'utf8')
    return isLoaded ? host.read(path) : undefined
  }
  const bound = bindDrbd(['r0'], {
    isUnfenced: true,
    hasClusterQuorum: true,
    homes: ['alpha', 'beta'] as NodeId[],
    ...more,
  })
  return (await finish(bound.advice!({ ...host, read }))).map(({ level, text }) => `${level}: ${text}`)
}

const matching = (...texts: readonly RegExp[]): readonly unknown[] => texts.map(text => expect.stringMatching(text))

describe('the configuration of DRBD 9', needsDrbdadm(), () => {
  test('an enabled drbd.service is named, because it would connect a restored copy', async () => {
    const file = configFile(`common { ${careful} }\nresource r0 { ${oneVolume} ${threeHosts()} ${mesh} }`)
    const { host, drbd, finish } = fakeHost({ version: 9 })
    drbd.answers.set('drbdadm dump', () => runDrbdadm(file, ['dump', 'all']))
    const bound = bindDrbd(['r0'], { homes: ['alpha', 'beta'] as NodeId[] })
    const found = await finish(bound.advice!({ ...host, exists: () => true }))
    expect(found.at(-1)!.text).toMatch(/^drbd\.service connects DRBD at a boot.*systemctl disable drbd/)
  })

  test.each<[string, string, readonly RegExp[]]>([
    ['a third host without a disk', threeHosts() + mesh, []],
    ['three disks', threeHosts('') + mesh, []],
    [
      'dangerous options in a connection',
      threeHosts() + links('net { protocol A; allow-two-primaries; after-sb-1pri discard-secondary; }'),
      [
        /^warning: r0 has protocol A in the connection between alpha and beta: .*net section of that connection$/,
        /^error: r0 has allow-two-primaries in the connection between alpha and beta/,
        /^warning: r0 has after-sb-1pri discard-secondary in the connection between alpha and beta/,
      ],
    ],
    [
      'in a mesh',
      `${threeHosts()} connection-mesh { hosts alpha beta gamma; net { protocol B; } }`,
      [/protocol B in the connection between alpha and beta/],
    ],
    ['in the resource, told once', `${threeHosts('') + mesh} net { protocol A; }`, [/protocol A: .*section of r0$/]],
    ['a connection that overrides it', `${threeHosts() + links('net { protocol C; }')} net { protocol A; }`, []],
    ['protocol A only to a host without a disk', threeHosts() + links('', 'net { protocol A; }'), []],
    [
      'a connection with a name and paths',
      `${threeHosts()}
       connection ab { path { host alpha address 127.1.0.1:7789; host beta address 127.1.0.2:7789; } net { ping-int 60; } }
       connection { host alpha; host gamma; } connection { host beta; host gamma; }`,
      [/66.5 s to notice a dead peer in the connection between alpha and beta/],
    ],
    [
      'no bitmap for a peer with a disk',
      threeHosts() + links('volume 0 { disk { bitmap no; } }'),
      [/"bitmap no" in the connection between alpha and beta/],
    ],
    [
      'fencing without a handler in one connection',
      threeHosts() + links('', stonith),
      [/^error: .*between alpha and gamma and no fence-peer/, /^error: .*between beta and gamma and no fence-peer/],
    ],
    [
      'a third host that only one node reaches',
      `${threeHosts()} connection { host alpha; host beta; } connection { host alpha; host gamma; }`,
      [/no connection between beta and gamma/],
    ],
    [
      'the handler with a disk outside the group',
      threeHosts('') + mesh + stonith + handler,
      [/a disk on gamma, which may not run the group/],
    ],
    ['the handler with a host without a disk', threeHosts() + mesh + stonith + handler, []],
  ])('%s', async (_what, resource, texts) => expect(await advice(resource)).toEqual(matching(...texts, protects)))

  test.each<[string, string, Partial<BindContext>, RegExp]>([
    [
      'the handler is no protection',
      stonith + handler,
      {},
      /^warning: r0 has a quorum and the handler.*both nodes might write/,
    ],
    ['the handler and power switches is one', stonith + handler, { servesUnheardMs: 1 }, protects],
    ['a handler that is never called is one', handler, {}, protects],
  ])('without a witness, a quorum with %s', async (_what, lines, more, text) =>
    expect(await advice(threeHosts() + mesh + lines, careful, true, { hasClusterQuorum: false, ...more })).toEqual(
      matching(text),
    ),
  )

  test('a quorum that freezes the writes, as it does by default', async () =>
    expect(await advice(threeHosts() + mesh, careful.replace('on-no-quorum io-error;', ''))).toEqual(
      matching(protects, /^warning: r0 freezes without the quorum.*on-no-quorum io-error/),
    ))

  test('the example of the manual', async () => {
    const [, body = ''] =
      /resource r0 \{\n.*\n([\s\S]*?)\n {4}\}/.exec(readFileSync('docs/tasks/drbd.md', 'utf8')) ?? []
    expect(await advice(body.replaceAll('10.9.0.', '127.0.0.'), '')).toEqual(matching(protects))
  })

  test('floating hosts', async () => {
    const resource = `floating 127.0.0.1:7788 { node-id 0; } floating 127.0.0.2:7788 { node-id 1; }
      connection { address 127.0.0.1:7788; address 127.0.0.2:7788; net { protocol A; } } ${stonith} ${handler}`
    expect(await advice(resource, 'options { auto-promote no; }')).toEqual(
      matching(/protocol A in the connection between 127.0.0.1:7788 and 127.0.0.2:7788/, protects),
    )
  })

  test('a connection inherits from common', async () => {
    const found = await advice(threeHosts() + links(''), `${careful} net { after-sb-2pri violently-as0p; }`)
    expect(found).toEqual(matching(/after-sb-2pri violently-as0p: /, protects))
  })

  test('a template replaces common', async () => {
    const template = join(testFolder(), 'template.conf')
    writeFileSync(template, `common\n{ ${careful} net { protocol A; } }\n`)
    const found = await advice(`template-file "${template}"; ${threeHosts()} ${mesh}`, 'net { allow-two-primaries; }')
    expect(found).toEqual(matching(/protocol A/, protects))
  })

  test.each<[string, string, RegExp]>([
    ['counts in the connection between the disks', links(stonith), protects],
    ['does not count elsewhere', links('', stonith), /nothing protects/],
    ['does not count if that connection switches it off', stonith + links('net { fencing dont-care; }'), /nothing/],
  ])('fencing %s', async (_what, more, text) =>
    expect(await advice(threeHosts() + more, `options { auto-promote no; } ${handler}`)).toEqual(matching(text)),
  )

  test('a quorum with only one disk does not survive its death', async () => {
    const hosts = threeHosts().replace('127.0.0.2:7788;', '127.0.0.2:7788; disk none;')
    expect(await advice(hosts + mesh)).toEqual(matching(/stops writing when one node dies/))
  })

  test('the quorum counts before the module is loaded', async () =>
    expect(await advice(threeHosts() + mesh, careful, false)).toEqual(matching(protects)))

  test('the warnings of drbdadm are not taken for names of resources', async () => {
    const file = configFile(`resource r0 { ${oneVolume} ${threeHosts()} ${links('').replace('{', 'ab {')} }`)
    const { host, drbd, finish } = fakeHost({ version: 9, role: 'Primary' })
    drbd.answers.set('drbdadm sh-resources', () => runDrbdadm(file, ['sh-resources']))
    expect(await finish(bindDrbd([]).monitor(host))).toEqual({ status: 'running' })
  })
})
