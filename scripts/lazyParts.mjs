/**
 * Node.js reads a whole bundle at each start, also the code behind `import()`. So the build leaves that code out of tandem.cjs, and
 * puts it into a second file. Modules that both files need are in both, so they must keep no state.
 */
import { join, relative } from 'node:path'

/**
 * Returns the esbuild plugin for the first file, and a function that gives the source of the second one after that build.
 * `ownFiles` names the modules that are bundled alone, because they must start quickly.
 */
export function lazyParts(root, secondFile, ownFiles = {}) {
  const parts = new Set()
  const plugin = {
    name: 'lazy parts',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^\.\.?\// }, ({ kind, path, resolveDir, namespace }) => {
        if (namespace === 'lazy') return { path, external: true }
        if (kind === 'dynamic-import') return { path: relative(root, join(resolveDir, path)), namespace: 'lazy' }
      })
      onLoad({ filter: /./, namespace: 'lazy' }, ({ path }) => {
        if (path in ownFiles) return { contents: `module.exports = require('./${ownFiles[path]}')` }
        parts.add(path)
        return { contents: `module.exports = require('./${secondFile}')['${path}']()` }
      })
    },
  }
  const rows = () => [...parts].sort().map(path => `'${path}': () => require('./${path}')`)
  return { plugin, source: () => `module.exports = { ${rows().join(', ')} }` }
}
