/** The function by which the daemon of a release reads its files. */
import { mkdtempSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { build } from 'esbuild'
import type { readPresent } from '../../src/files/configuration.ts'
import { builtRelease, type Release } from './releases.ts'

export type Reader = typeof readPresent

export async function readerOf(release: Release): Promise<Reader> {
  return (await moduleOf<{ readPresent: Reader }>(release, 'src/files/configuration.ts')).readPresent
}

/** Loads a source file of a release. */
export async function moduleOf<Exports>(release: Release, path: string): Promise<Exports> {
  const entry = join(builtRelease(release), path)
  const folder = mkdtempSync(join(tmpdir(), 'tandem-reader-'))
  try {
    const outfile = join(folder, 'reader.cjs')
    const nodePaths = [resolve('node_modules')]
    await build({
      entryPoints: [entry],
      outfile,
      nodePaths,
      bundle: true,
      platform: 'node',
      logLevel: 'error',
      define: { 'import.meta.url': '"file:///"' },
    })
    return createRequire(import.meta.url)(outfile)
  } finally {
    rmSync(folder, { recursive: true })
  }
}
