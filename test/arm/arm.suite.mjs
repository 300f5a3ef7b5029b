/** Installs the Debian package on an emulated ARM machine, and plays scenes.ts there. */
import { cpSync, globSync, mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { build } from 'esbuild'
import { describe, expect, inject, test } from 'vitest'
import { bundling, withRequire } from '../../scripts/bundling.mjs'
import { run } from '../../scripts/debSystem.mjs'
import { needs, ofHost } from '../needs.ts'
import { forRecipes } from '../recipes/debian.ts'
import { root } from '../suite.ts'
import { architectures, emulate } from './emulator.mjs'

/** dpkg does not know the packages that were only unpacked. */
const script =
  'dpkg --force-depends -i tandem.deb 2>dpkg.log || { cat dpkg.log; exit 1; }; /usr/lib/tandem/node/node scenes.mjs'
const node = process.env.TANDEM_NODE_ARM64
const forArm = [...forRecipes, 'qemu-system-arm', 'cpio', ofHost(node, 'Node.js for arm64 in TANDEM_NODE_ARM64')]

describe.for(Object.keys(architectures))('%s', needs(...forArm), architecture => {
  test('a pair under systemd takes over with the exact lease, and never has two holders', async () => {
    const work = join(dirname(inject('deb')), architecture)
    const files = join(work, 'test')
    mkdirSync(files, { recursive: true })
    run(process.execPath, ['scripts/deb.mjs', '--out', work, '--node', node])
    cpSync(globSync(join(work, 'tandem_*.deb'))[0], join(files, 'tandem.deb'))
    for (const name of ['holders.pl', 'monotonic.pl']) cpSync(join(root, 'test/hosts', name), join(files, name))
    await build({ ...bundling(root, '/test/arm/scenes.ts'), banner: withRequire, outfile: join(files, 'scenes.mjs') })
    const lines = await emulate(architecture, work, script)
    expect(lines).toContain('exit code 0')
    expect(lines).toContainEqual(expect.stringMatching(/^two holders in 0 of \d{4,} rounds/))
  })
})
