/** Starts the process with the simulated nodes and sends requests to it. */
import { dirname } from 'node:path'
import { build } from 'esbuild'
import { endInput, inNetwork, startReady } from '../../test/hosts/place.ts'
import type { Testbed } from '../../test/hosts/testbed.ts'
import type { PeersOptions, PeersReport, PeersRequest } from './requests.ts'

export interface Peers {
  readonly pid: number
  /** Sends a request and waits for the reply. */
  send(request: PeersRequest): Promise<PeersReport>
  close(): Promise<void>
}

/** Uses the normal JIT compiler of V8, unlike tandem-beat (--lite-mode), because this process must be fast enough for fifteen nodes. */
export async function startPeers(root: string, testbed: Testbed, options: PeersOptions): Promise<Peers> {
  const program = `${root}/dist/bench/peers.mjs`
  await build({
    entryPoints: [`${root}/bench/simulated/main.ts`],
    outfile: program,
    bundle: true,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    packages: 'external',
    define: { __dirname: JSON.stringify(dirname(program)) }, // the source finds the programs of bin/ by it
    logLevel: 'warning',
  })
  if (!testbed.simulatedNetwork) throw new Error('the testbed has no network for simulated nodes')
  const argv = [process.execPath, program, JSON.stringify(options)]
  const started = await startReady(inNetwork(testbed.simulatedNetwork, argv))
  const waiting: ((report: PeersReport) => void)[] = []
  started.lines.on('line', line => waiting.shift()?.(JSON.parse(line) as PeersReport))
  return {
    pid: started.process.pid ?? 0,
    send: request =>
      new Promise((resolve, reject) => {
        const { exitCode } = started.process
        if (exitCode !== null)
          return reject(new Error(`the process of the simulated nodes has exited with code ${exitCode}`))
        const limit = setTimeout(() => reject(new Error('the process of the simulated nodes does not answer')), 10_000)
        waiting.push(report => {
          clearTimeout(limit)
          resolve(report)
        })
        started.process.stdin?.write(`${JSON.stringify(request)}\n`)
      }),
    close: () => endInput(started.process),
  }
}
