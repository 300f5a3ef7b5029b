/** Runs once around all unit tests: makes the folder for their made-up hosts, and removes it. */
import { chmodSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestProject } from 'vitest/node'

declare module 'vitest' {
  interface ProvidedContext {
    hostFolder: string
  }
}

export default function setup(project: TestProject): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-host-'))
  chmodSync(folder, 0o755) // some tests start programs as another user
  project.provide('hostFolder', folder)
  return () => rmSync(folder, { recursive: true, force: true })
}
