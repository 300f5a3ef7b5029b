/** A kept folder in a temporary folder, on a host without other nodes. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { onTestFinished } from 'vitest'
import type { BindContext } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { changesOf } from '../../../src/agents/keep/changes.ts'
import { type Folder, type Kept, readFolder } from '../../../src/agents/keep/folder.ts'
import type { GroupName, NodeId } from '../../../src/common/types.ts'
import { textFiles } from '../../../src/system/durableFiles.ts'

export const context: BindContext = {
  resource: 'keep',
  group: 'app' as GroupName,
  node: 'alpha' as NodeId,
  configDir: '/opt/cluster/ha.d',
  directives: new Map(),
}

/** @param parent of the temporary folder. */
export function keptHere(parent = tmpdir()): Kept {
  const dir = mkdtempSync(join(parent, 'tandem-keep-'))
  mkdirSync(join(dir, 'run/agents'), { recursive: true })
  const host = { sinceBoot: textFiles(join(dir, 'run/agents')) } as Host
  const kept = { ...(readFolder([join(dir, 'state')], context) as Folder), host }
  onTestFinished(() => {
    changesOf(kept).end()
    rmSync(dir, { recursive: true, force: true })
  })
  return kept
}

export function put(path: string, text = ''): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}
