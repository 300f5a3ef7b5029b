/**
 * `npm run test:monitoring [-- --short] [--rounds N] [FILE...]`: builds, and plays the monitoring recipes with Debian's own programs.
 * FILE is part of the name of a file in test/monitoring/.
 */
import { parseArgs } from 'node:util'
import { node, results, runStep, vitest } from './steps.mjs'

const { values, positionals } = parseArgs({
  options: { short: { type: 'boolean' }, rounds: { type: 'string' } },
  allowPositionals: true,
})
if (process.getuid?.() !== 0) {
  console.error('test:monitoring creates network namespaces, which requires root; type: sudo npm run test:monitoring')
  process.exit(1)
}

const report = ['--reporter=verbose', '--reporter=json', `--outputFile.json=${results}/monitoring.json`]
const steps = [
  { name: 'build', command: node('scripts/build.mjs'), limitSeconds: 120 },
  {
    name: 'monitoring',
    command: vitest('--project', 'monitoring', ...report, ...positionals),
    limitSeconds: values.short ? 600 : 4 * 3600,
    env: { TANDEM_FORM: values.short ? 'short' : 'long', ...(values.rounds && { TANDEM_ROUNDS: values.rounds }) },
  },
]
for (const step of steps) if (!(await runStep(step, 'terminal')).ok) process.exit(1)
