/** The fence-peer handler with DRBD 9: the real drbdadm gives the environment and the configuration, a script the events. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import {
  away,
  configFile,
  events,
  mesh,
  needsDrbdadm,
  oneVolume,
  runDrbdadm,
  testFolder,
  threeHosts,
} from '../../agents/drbd/nine.ts'
import { type } from '../../cli/fake.ts'

const twoVolumes = [0, 1]
  .map(n => `volume ${n} { device minor ${n}; disk /dev/sdb${n}; meta-disk internal; }`)
  .join(' ')
const kernel = (...disks: readonly string[]): string =>
  `echo '${events({ peers: { beta: away, gamma: { ...away, disks } } })}'`

/**
 * Calls the handler for the node with this id, while no tandemd runs.
 * @param drbdsetup a shell command in its place.
 */
async function called(resource: string, drbdsetup: string, nodeId = '2', isBroken = false) {
  const folder = testFolder()
  const file = configFile(`resource r0 { ${resource} ${mesh} handlers { fence-peer "env >${folder}/env"; } }`)
  expect(runDrbdadm(file, ['fence-peer', 'r0'], { DRBD_PEER_NODE_ID: nodeId }).code).toBe(0)
  const lines = readFileSync(join(folder, 'env'), 'utf8').matchAll(/^(_*DRBD\w+)=(.*)$/gm)
  const env = { ...Object.fromEntries([...lines].map(([, key, value]) => [key, value])), PATH: folder }
  writeFileSync(join(folder, 'drbdsetup'), `#!/bin/sh\n${drbdsetup}\n`, { mode: 0o755 })
  // The handler limits the time of its programs, so under load it gets the output that the real drbdadm has printed before.
  writeFileSync(join(folder, 'dump'), runDrbdadm(file, ['dump', 'r0']).output)
  const dump = isBroken ? 'exit 10' : `[ "$*" = '-c ${file} dump r0' ] && exec cat ${folder}/dump`
  writeFileSync(join(folder, 'drbdadm'), `#!/bin/sh\n${dump}\n`, { mode: 0o755 })
  const { code, err } = await type(['/usr/bin/tandem-drbd-fence', '-t', '0.1', '--run-dir', folder], { env })
  return { code, err }
}

describe('without tandemd', needsDrbdadm(), () => {
  const diskless = oneVolume + threeHosts()
  const withDisk = oneVolume + threeHosts('')

  test.each([
    ['DRBD and its files say so', diskless, kernel('none')],
    [
      'on all volumes',
      twoVolumes + threeHosts('volume 0 { disk none; } volume 1 { disk none; }'),
      kernel('none', 'none'),
    ],
    ['the host has several names', diskless.replace('on gamma', 'on gamma spare'), kernel('none')],
    ['drbdsetup fails', diskless, 'exit 20'],
    ['drbdsetup hangs', diskless, 'exec sleep 600'],
  ])('a peer with "disk none" gets the answer 4: %s', async (_what, resource, drbdsetup) =>
    expect(await called(resource, drbdsetup)).toEqual({ code: 4, err: expect.stringContaining('"disk none"') }),
  )

  test('so it does while the files have a mistake', async () =>
    expect((await called(diskless, kernel('none'), '2', true)).code).toBe(4))

  test.each([
    ['its disk has failed', withDisk, kernel('Diskless').replaceAll('DUnknown', 'Diskless')],
    ['one of its volumes has a disk', twoVolumes + threeHosts('volume 0 { disk none; }'), kernel('none', 'UpToDate')],
    ['so it is, and drbdsetup fails', twoVolumes + threeHosts('volume 0 { disk none; }'), 'exit 20'],
    ['only the files were changed to "disk none"', diskless, kernel('UpToDate')],
    ['the files have given it a disk', withDisk, kernel('none')],
  ])('a peer does not get it if %s', async (_what, resource, drbdsetup) =>
    expect((await called(resource, drbdsetup)).code).toBe(1),
  )

  test('nor does the other peer', async () => expect((await called(diskless, kernel('none'), '1')).code).toBe(1))

  test('nor a peer about which nothing is known', async () =>
    expect((await called(diskless, 'exit 20', '2', true)).code).toBe(1))
})
