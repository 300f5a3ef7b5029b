/** One virtual machine with real systemd, in which driver.ts runs. `TANDEM_GUEST_ROOT` names a root tree with another systemd. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { build } from 'esbuild'
import { execa } from 'execa'
import { withRequire } from '../../scripts/bundling.mjs'
import { labFolder } from '../machines/folder.mjs'
import type { Request } from './driver.ts'

export interface Guest {
  ask<T>(request: Request): Promise<T>
  close(): Promise<void>
}

export async function bootGuest(): Promise<Guest> {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-units-'))
  const env = { ...process.env, LAB_DIR: join(dir, 'lab') }
  const lab = (...args: readonly string[]) => execa(join(labFolder, 'lab'), args, { env })
  const root = process.env['TANDEM_GUEST_ROOT']
  await lab('up', '1', '--init', 'systemd', '--owner', String(process.pid), ...(root ? ['--root', root] : []))
  await lab('wait', 'n1', 'ready')
  await build({
    entryPoints: [join(import.meta.dirname, 'driver.ts')],
    outfile: join(env.LAB_DIR, 'share', 'driver.mjs'),
    bundle: true,
    platform: 'node',
    format: 'esm',
    external: ['*.node', 'cpu-features'],
    define: { __dirname: JSON.stringify(`/lab/host${import.meta.dirname}`) }, // the source finds the programs of bin/ by it
    banner: withRequire,
  })
  const args = ['exec', 'n1', `/lab/host${process.execPath}`, '/lab/share/driver.mjs']
  const driver = spawn(join(labFolder, 'lab'), args, { env, stdio: ['pipe', 'pipe', 'inherit'] })
  const waiting = new Map<number, (told: { value?: unknown; error?: string }) => void>()
  createInterface({ input: driver.stdout }).on('line', line => {
    const told = JSON.parse(line)
    waiting.get(told.id)?.(told)
  })
  driver.on('exit', () => {
    for (const tell of waiting.values()) tell({ error: 'the driver has ended' })
  })
  return {
    ask: <T>(request: Request) =>
      new Promise<T>((resolve, reject) => {
        const id = waiting.size
        waiting.set(id, ({ value, error }) => (error === undefined ? resolve(value as T) : reject(new Error(error))))
        driver.stdin.write(`${JSON.stringify({ id, ...request })}\n`)
      }),
    async close() {
      driver.stdin.end()
      await lab('down')
      rmSync(dir, { recursive: true, force: true })
    },
  }
}
