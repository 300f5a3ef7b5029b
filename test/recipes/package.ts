/** Builds the Debian package once for all recipes, unless TANDEM_DEB names one. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestProject } from 'vitest/node'
import { run } from '../../scripts/debSystem.mjs'
import { has } from '../needs.ts'
import { forRecipes } from './debian.ts'

declare module 'vitest' {
  interface ProvidedContext {
    deb: string
  }
}

export default function buildPackage(project: TestProject): (() => void) | undefined {
  if (!has(...forRecipes)) return undefined
  const given = process.env['TANDEM_DEB']
  if (given !== undefined) return void project.provide('deb', given)
  const folder = mkdtempSync(join(tmpdir(), 'tandem-recipes-deb-'))
  run(process.execPath, ['scripts/deb.mjs', '--out', folder])
  project.provide('deb', join(folder, readdirSync(folder).find(name => /^tandem_.*\.deb$/.test(name))!))
  return () => rmSync(folder, { recursive: true })
}
