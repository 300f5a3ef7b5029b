/** The suite `nodes`. micromamba installs the versions of Node.js from conda-forge into a temporary folder. */
import { chmodSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { notTested, runStep, testStep } from './steps.mjs'

/** The parts that call Node.js. The core does not, so for the core one version is enough. */
const unitTests = ['agents', 'beat', 'cli', 'daemon', 'versions'].map(name => `test/${name}`)

export async function stepsOnVersions({ options, files }) {
  const { launchers = !options.unit, unit = !options.launchers } = options
  const isRoot = process.getuid() === 0
  if (launchers && !isRoot) notTested('the launchers', 'They need root')
  const versions = files.length > 0 ? files : ['18', '20', '22', '24', 'newest']
  const steps = []
  for (const version of versions) {
    const binary = await nodeOf(version)
    if (binary === undefined) continue
    // The launchers take the first `node` in the PATH.
    const env = { TANDEM_TEST_NODE: binary, PATH: `${dirname(binary)}:${process.env.PATH}` }
    if (launchers && isRoot)
      steps.push(testStep(`launchers on Node.js ${version}`, ['long'], ['test/integration/launchers'], env))
    if (version === '18') {
      // vitest needs Node.js 20, so the bundles are searched instead.
      const newest = (versions.includes('newest') && (await nodeOf('newest'))) || process.execPath
      steps.push(
        testStep('functions of Node.js 18', ['bundles'], [], {
          TANDEM_OPTIONS: JSON.stringify({ oldest: binary, newest }),
        }),
      )
    } else if (unit) steps.push(withNode(binary, testStep(`unit on Node.js ${version}`, ['unit'], unitTests, env)))
  }
  return steps
}

/** The same step with another Node.js. */
export const withNode = (binary, step) => ({ ...step, command: step.command.with(0, binary) })

const fetched = new Map()

/** Resolves to the program of that version. If it cannot be had, prints a warning and resolves to undefined. */
export function nodeOf(version) {
  // One after the other, because micromamba locks its cache.
  if (!fetched.has(version))
    fetched.set(
      version,
      Promise.all(fetched.values()).then(() => fetchNode(version)),
    )
  return fetched.get(version)
}

async function fetchNode(version) {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-nodes-'))
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
  chmodSync(folder, 0o755) // some tests start programs as another user
  const home = join(folder, version)
  const wanted = version === 'newest' ? 'nodejs' : `nodejs=${version === '18' ? '18.19' : version}`
  const got = await runStep({
    name: `fetch Node.js ${version}`,
    command: ['micromamba', 'create', '-q', '-y', '-p', home, '--override-channels', '-c', 'conda-forge', wanted],
    limitSeconds: 240,
  })
  const binary = join(home, 'bin', 'node')
  if (got.ok && existsSync(binary)) return binary
  const reason = got.why.includes('ENOENT') ? 'Install micromamba' : `${got.why}\n${got.output.trim().slice(-400)}`
  return notTested(`Node.js ${version}`, reason)
}
