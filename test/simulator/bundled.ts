/** Loads a part of the simulator as one bundle. It then runs faster, because vitest makes each use of an import a call. */
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import { compileFunction } from 'node:vm'
import { build } from 'esbuild'

export async function bundled<Module>(entry: URL): Promise<Module> {
  const entryPoints = [fileURLToPath(entry)]
  const { outputFiles } = await build({ entryPoints, bundle: true, platform: 'node', format: 'cjs', write: false })
  const module = { exports: {} }
  const options = { filename: `the bundle of ${entryPoints[0]}` }
  compileFunction(`'use strict';${outputFiles[0]!.text}`, ['module', 'require'], options)(module, createRequire(entry))
  return module.exports as Module
}
