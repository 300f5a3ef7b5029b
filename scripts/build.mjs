/**
 * Bundles the programs, the web page, the MySQL driver and the ssh library into dist/, with source maps. dist/meta.json lists what each bundle contains.
 * dist/pages gets the manual pages, the shell completion and the copyright file, and dist/manual the manual as it is installed.
 */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { build, transform } from 'esbuild'
import { buildPage } from './buildPage.mjs'
import { bundling, onlyIfCalled, temporaryFolder } from './bundling.mjs'
import { lazyParts } from './lazyParts.mjs'
import { nextVersion } from './nextVersion.mjs'
import { refuseOldNode, root } from './steps.mjs'

refuseOldNode()

/** For tests of an upgrade: another version number than in package.json, and the changes of scripts/nextVersion.mjs. */
const { TANDEM_VERSION: version, TANDEM_NEXT: isNext } = process.env
const next = nextVersion(root)
const withVersion = {
  name: 'version',
  setup: ({ onLoad }) =>
    onLoad({ filter: /\/package\.json$/ }, ({ path }) => {
      const about = JSON.parse(readFileSync(path, 'utf8'))
      return { contents: JSON.stringify(about.name === 'tandem' ? { ...about, version } : about), loader: 'json' }
    }),
}

const options = {
  // Optional native parts of ssh2. It works without them, and the package must run on every architecture.
  external: ['cpu-features', '*.node'],
  outdir: 'dist',
  outExtension: { '.js': '.cjs' },
  bundle: true,
  platform: 'node',
  target: 'node26',
  // esbuild would turn these into calls of RegExp, as if Node.js lacked them.
  supported: { 'regexp-unicode-property-escapes': true, 'regexp-set-notation': true },
  format: 'cjs',
  sourcemap: true,
  metafile: true,
  plugins: [onlyIfCalled, ...(version === undefined ? [] : [withVersion]), ...(isNext ? next.plugins : [])],
  logLevel: 'warning',
}
const lazy = lazyParts(root, 'tandem-more.cjs', { 'src/programs/orders.ts': 'tandem-orders.cjs' })
const results = [
  await build({
    ...options,
    entryPoints: {
      tandemd: 'src/programs/tandemd.ts',
      'tandem-beat': 'src/beat/main.ts',
      'tandem-gearman': 'src/gearman/main.ts',
      'tandem-page': 'src/web/server/main.ts',
      'tandem-mysql2': 'mysql2',
      'tandem-ssh': 'src/remote/sshLibrary.ts',
    },
  }),
  await build({
    ...options,
    entryPoints: { tandem: 'src/programs/tandem.ts', 'tandem-orders': 'src/programs/orders.ts' },
    plugins: [lazy.plugin, ...options.plugins],
  }),
  await build({
    ...options,
    stdin: { contents: lazy.source(), resolveDir: root },
    outdir: undefined,
    outfile: 'dist/tandem-more.cjs',
  }),
]
// Node.js keeps the text of a program in memory, so the manager runs without white space. dist/spaced has it as it was bundled.
mkdirSync('dist/spaced', { recursive: true })
for (const name of ['tandemd.cjs', 'tandemd.cjs.map']) renameSync(`dist/${name}`, `dist/spaced/${name}`)
const dense = {
  minifyWhitespace: true,
  lineLimit: 160,
  platform: 'node',
  target: options.target,
  supported: options.supported,
}
writeFileSync('dist/tandemd.cjs', (await transform(readFileSync('dist/spaced/tandemd.cjs', 'utf8'), dense)).code)
if (isNext && next.missed().length > 0)
  throw new Error(
    `scripts/nextVersion.mjs no longer fits ${next.missed().join(', ')}: adapt its replacements to the new code`,
  )
const all = key => Object.assign({}, ...results.map(({ metafile }) => metafile[key]))
const inputs = { ...all('inputs'), ...(await buildPage()) }
writeFileSync('dist/meta.json', JSON.stringify({ inputs, outputs: all('outputs') }))

const writer = join(temporaryFolder(root), 'pages.cjs')
await build({ ...bundling(root, 'scripts/manual/pages.ts'), format: 'cjs', outfile: writer })
createRequire(import.meta.url)(writer).writePages(root, join(root, 'dist/pages'), version)
