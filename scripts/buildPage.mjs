/** Builds dist/page.html: one file with the styles, the script, and the source of the worker that runs the simulator. */
import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { build } from 'esbuild'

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
    target: 'es2023',
    tsconfig: 'tsconfig.browser.json',
    metafile: true,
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
<script type="text/plain" id="worker">${worker}</script>
<script>${script}</script>
</body>
</html>
`
  mkdirSync('dist', { recursive: true })
  writeFileSync('dist/page.html', html)
  return metafile.inputs
}

// `node scripts/buildPage.mjs` builds only the page.
if (process.argv[1]?.endsWith('buildPage.mjs')) await buildPage()
