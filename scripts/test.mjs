/** `npm test`: builds, then runs unit tests, stories, and integration tests of the build. It takes about three minutes. */
import { forDaemons, provide } from './programs.mjs'
import { build, line, runStep, testStep } from './steps.mjs'

const isRoot = process.getuid?.() === 0
const steps = [
  build,
  { ...testStep('unit', ['unit']), limitSeconds: 600 },
  { ...testStep('integration', ['integration']), limitSeconds: 400, needsRoot: true },
]

const missing = provide(forDaemons)
const skipped = []
const done = []
for (const step of steps) {
  const why = !step.needsRoot
    ? undefined
    : isRoot
      ? missing.map(name => `${name} is missing`)[0]
      : 'they create network namespaces, which requires root'
  if (why !== undefined) {
    skipped.push(`${step.name} tests NOT RUN: ${why}.`)
    continue
  }
  console.log(`\n=== ${step.name}`)
  done.push(await runStep(step, 'terminal'))
  if (step.name === 'build' && !done[0].ok) break // the integration tests would test an old build
}

console.log(`\n${done.map(line).join('\n')}`)
for (const text of skipped) {
  console.log(`\n${'*'.repeat(78)}\n  ${text}`)
  console.log(`  Addresses, agents and fail-over were not tested. Run: sudo npm test\n${'*'.repeat(78)}`)
}
if (done.some(result => !result.ok)) process.exitCode = 1
