/** The suite `nodes`: the launchers and the unit tests with each supported version of Node.js. */
import { dirname } from 'node:path'
import { fromConda } from './conda.mjs'
import { leftOut, testStep } from './steps.mjs'

/** The parts that call Node.js. The core does not, so for the core one version is enough. */
const unitTests =
  `agents beat bin cli common daemon etc-examples features files programs remote system tools views versions`
    .split(' ')
    .map(name => `test/${name}`)

const nodeOf = version =>
  fromConda(version === 'newest' ? 'nodejs' : `nodejs=${version === '18' ? '18.19' : version}`, 'node')

export async function stepsOnVersions({ options, files }) {
  const { launchers = !options.unit, unit = !options.launchers } = options
  const noRoot = process.getuid() === 0 ? undefined : { kind: 'host', why: 'no root' }
  const found = new Map()
  for (const version of files.length > 0 ? files : ['18', '20', '22', '24', 'newest'])
    found.set(version, await nodeOf(version))
  return [...found].flatMap(([version, { path = process.execPath, lack }]) => {
    // The launchers take the first `node` in the PATH.
    const env = { TANDEM_TEST_NODE: path, PATH: `${dirname(path)}:${process.env.PATH}` }
    const ofLaunchers = testStep(`launchers on Node.js ${version}`, ['long'], ['test/integration/launchers'], env)
    const ofUnits = testStep(`unit on Node.js ${version}`, ['unit', 'slow', 'programs'], unitTests, env)
    // vitest needs Node.js 22, so the bundles are searched instead. What 18 has, 20 has too.
    const ofBundles = testStep('functions of Node.js 18', ['bundles'], [], {
      TANDEM_OPTIONS: JSON.stringify({ oldest: path, newest: found.get('newest')?.path ?? process.execPath }),
    })
    return [
      ...(launchers ? [leftOut(ofLaunchers, noRoot)] : []),
      ...(version === '18' ? [ofBundles] : []),
      ...(unit && !['18', '20'].includes(version) ? [{ ...ofUnits, command: ofUnits.command.with(0, path) }] : []),
    ].map(step => leftOut(step, step.lack === undefined ? lack : undefined))
  })
}
