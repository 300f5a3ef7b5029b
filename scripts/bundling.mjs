import { rmSync } from 'node:fs'
import { createRequire } from 'node:module'

/** The esbuild options with which scripts bundle a TypeScript file to run it. */
export const bundling = (root, entry, logLevel = 'warning') => ({
  entryPoints: [`${root}${entry}`],
  bundle: true,
  platform: 'node',
  format: 'esm',
  target: 'node26',
  logLevel,
  // From there, `ownProgram` finds the folder bin.
  define: { __dirname: JSON.stringify(root) },
})

/** The banner for a bundle with a library that calls `require`. */
export const withRequire = {
  js: "import { createRequire as needs } from 'node:module'; const require = needs(import.meta.url);",
}

/** For workers that run the simulator: with the default, a fifth of their time is spent on garbage collection. */
export const resourceLimits = { maxYoungGenerationSizeMb: 48 }

/** Returns a temporary folder for the bundles of this process. It is removed when the process ends, also after a signal. */
export function temporaryFolder(root) {
  const folder = `${root}dist/passing-${process.pid}/`
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1))
  return folder
}

/** ipaddr.js does not say that it has no side effects, so it would be in each bundle, also where nothing calls it. */
export const onlyIfCalled = {
  name: 'only-if-called',
  setup: ({ onResolve }) =>
    onResolve({ filter: /^ipaddr\.js$/ }, () => ({
      path: createRequire(import.meta.url).resolve('ipaddr.js'),
      sideEffects: false,
    })),
}
