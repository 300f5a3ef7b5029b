/** Installs the Debian package on an emulated ARM machine, and plays scenes.ts there. */
import { cpSync, mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { build } from 'esbuild'
import { describe, expect, inject, test } from 'vitest'
import { bundling, withRequire } from '../../scripts/bundling.mjs'
import { needs } from '../needs.ts'
import { forRecipes } from '../recipes/debian.ts'
import { root } from '../suite.ts'
import { architectures, emulate } from './emulator.mjs'

/** dpkg does not know the packages that were only unpacked. */
const script = 'dpkg --force-depends -i tandem.deb 2>dpkg.log || { cat dpkg.log; exit 1; }; node scenes.mjs'

describe.for(Object.keys(architectures))('%s', needs(...forRecipes, 'qemu-system-arm', 'cpio'), architecture => {
  test('a pair under systemd takes over with the exact lease, and never has two holders', async () => {
    const work = join(dirname(inject('deb')), architecture)
    const files = join(work, 'test')
    mkdirSync(files, { recursive: true })
    cpSync(inject('deb'), join(files, 'tandem.deb'))
    for (const name of ['holders.pl', 'monotonic.pl']) cpSync(join(root, 'test/hosts', name), join(files, name))
    await build({ ...bundling(root, '/test/arm/scenes.ts'), banner: withRequire, outfile: join(files, 'scenes.mjs') })
    const lines = await emulate(architecture, work, script)
    expect(lines).toContain('exit code 0')
    expect(lines).toContainEqual(expect.stringMatching(/^two holders in 0 of \d{4,} rounds/))
  })
})
