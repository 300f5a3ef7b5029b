/** Builds dist/page.html: one file with the styles, the script, and the source of the worker that runs the simulator. */
import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { runInThisContext } from 'node:vm'
import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'

/** Replaces lessonModels.ts by the value that it exports. That file says why. */
const readLessons = {
  name: 'lessons',
  setup: ({ onLoad }) =>
    onLoad({ filter: /\/lessonModels\.ts$/ }, async ({ path }) => {
      const { outputFiles } = await build({ entryPoints: [path], bundle: true, globalName: 'built', write: false })
      const { lessonModels } = runInThisContext(`(() => { ${outputFiles[0].text}; return built })()`)
      // The models have most of their fields in common, and the page is short of room.
      const [first] = Object.values(lessonModels)
      const differs = ([key, value]) => JSON.stringify(value) !== JSON.stringify(first[key])
      const entries = Object.entries(lessonModels).map(([id, model]) => {
        const missing = Object.keys(first).filter(key => !(key in model))
        if (missing.length > 0)
          throw new Error(`the first lesson has ${missing}, but the lesson ${id} has not: reorder them`)
        return `'${id}': { ...first, ...${JSON.stringify(Object.fromEntries(Object.entries(model).filter(differs)))} }`
      })
      return { contents: `const first = ${JSON.stringify(first)}; export const lessonModels = { ${entries} }` }
    }),
}

/** Returns the `inputs` of esbuild's metafile, from which the package takes its list of licences. */
export async function buildPage() {
  const { outputFiles, metafile } = await build({
    entryPoints: { page: 'src/web/browser/main.tsx', worker: 'src/web/browser/whatIf/worker.ts' },
    outdir: 'dist',
    write: false,
    bundle: true,
    minify: true,
    charset: 'utf8',
    format: 'iife',
    target: 'es2025',
    tsconfig: 'tsconfig.browser.json',
    metafile: true,
    plugins: [readLessons],
    logLevel: 'warning',
  })
  const [style, script, worker] = ['page.css', 'page.js', 'worker.js'].map(name => {
    const text = outputFiles.find(file => file.path.endsWith(`/${name}`)).text.trim()
    if (/<!--|<\/(script|style)/i.test(text)) throw new Error(`${name} contains text that would end its HTML element`)
    return text
  })
  const hash = text => `'sha256-${createHash('sha256').update(text).digest('base64')}'`
  // The policy is in the file, so that it also holds when the file is opened from a disk. The server repeats it as a header.
  const policy = [
    "default-src 'none'",
    `script-src ${hash(script)}`,
    `style-src ${hash(style)}`,
    'worker-src blob:',
    "connect-src 'self'",
    'img-src data:',
    "base-uri 'none'",
    "form-action 'none'",
  ].join('; ')
  const html = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Tandem</title>
<link rel="icon" href="data:,">
<style>${style}</style>
</head>
<body>
<noscript><p class="wide">This page needs JavaScript. The same facts are in <a href="status.json">status.json</a>.</p></noscript>
<div id="page"></div>
<script>${script}</script>
<script type="text/plain" id="worker">${gzipSync(worker, { level: 9 }).toString('base64')}</script>
</body>
</html>
`
  mkdirSync('dist', { recursive: true })
  writeFileSync('dist/page.html', html)
  writeFileSync('dist/page.html.gz', gzipSync(html, { level: 9 }))
  return metafile.inputs
}

// `node scripts/buildPage.mjs` builds only the page.
if (process.argv[1]?.endsWith('buildPage.mjs')) await buildPage()
