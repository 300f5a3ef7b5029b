import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** What `npm test` runs of the integration tests, in about a minute. The project `long` has the others. */
const quick = [
  'beat',
  'agent-test',
  'recipes',
  'lab-*',
  'node-{life,links,log,mistakes,operator-stop,recovery,unready}',
].map(name => `test/integration/${name}.test.ts`)

/** Its builds keep a processor busy, so it runs after the other long tests. */
const npm = 'test/integration/npm-install.test.ts'

/** It builds a Debian system, so it runs after the tests that count lost probes. */
const login = 'test/changes/login.test.ts'

/** The programs of Pacemaker keep a processor busy. */
const pacemaker = 'test/changes/export.test.ts'

/** These measure the reactions of mon and told to within a second, so they run after the files that keep the processors busy. */
const timed = ['two-mons', 'told'].map(name => `test/monitoring/${name}.test.ts`)

/** The files that take longest, in this order. They start first, so that no run ends with one of them alone. */
const slow = `exhaustive sim stories reloads surface
  node-link-places node-healing node-addresses node-fencing node-probes released-upgrade released-pair node-files node-input node-reload released-surface
  node-arbitration node-trial launchers last-resort agents-address-upkeep ocf-instances node-suspended node-failures node-other-version
  beat node-life node-operator-stop node-recovery oneCommand migrate spare`.split(/\s+/)

class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const place = ({ moduleId }: TestSpecification): number =>
      [...slow, ''].findIndex(name => name === '' || moduleId.includes(`/${name}`))
    return (await super.sort(files)).toSorted((a, b) => place(a) - place(b))
  }
}

/** Node.js reads these certificates at each start, which takes longer than the rest of it. Only npm needs them. */
const env = { NODE_EXTRA_CA_CERTS: '' }

/** Only `.ci/run` sets this, and it lists the tests that needed a second attempt. */
const retry = Number(process.env['TANDEM_RETRIES'] ?? 0)

/** Each file has namespaces of its own, and mostly waits. */
const realTime = {
  pool: 'forks',
  maxWorkers: 4,
  env,
  testTimeout: 180_000,
  hookTimeout: 180_000,
  expect: { poll: { timeout: 30_000 } },
} as const

/** The long forms count lost answers and doubled messages, so a second attempt would hide a fault. */
const counting = { ...realTime, retry: process.env['TANDEM_FORM'] === 'long' ? 0 : retry }

/** One file, whose scenes have time limits of their own. */
const suite = (name: string, folder: string, more = {}) => ({
  name,
  include: [`test/${folder}/${name}.suite.{ts,mjs}`],
  env,
  testTimeout: 0,
  hookTimeout: 0,
  ...more,
})

const after = (groupOrder: number) => ({ sequence: { groupOrder } })

/** The tests outside the folders that have real daemons. The end of a file's name chooses its project. */
const withoutDaemons = (ending: string, others: string[] = []) => ({
  include: [`test/**/*.${ending}.ts`],
  exclude: ['test/{integration,lab,monitoring,changes,page,recipes,systemd}/**', ...others],
  env,
  isolate: false,
  maxWorkers: 2, // also on two cores, where one would be the default
  testTimeout: 90_000,
  hookTimeout: 90_000, // some bundle a program
})

const projects = [
  { name: 'unit', ...withoutDaemons('test', ['**/*.{search,real}.test.ts']) },
  { name: 'searches', ...withoutDaemons('search.test') },
  { name: 'programs', ...withoutDaemons('real.test') },
  { name: 'integration', include: quick, ...realTime, retry },
  {
    name: 'long',
    include: ['test/integration/**/*.test.ts'],
    exclude: [...quick, npm],
    ...realTime,
    retry,
    maxWorkers: 6,
    ...after(1),
  },
  { name: 'long-npm', include: [npm], ...realTime, env: {}, ...after(4) },
  { name: 'monitoring', include: ['test/monitoring/*.test.ts'], exclude: timed, ...counting },
  { name: 'monitoring-timed', include: timed, ...counting, ...after(6) },
  { name: 'changes', include: ['test/changes/*.test.ts'], exclude: [login, pacemaker], ...counting },
  { name: 'changes-login', include: [login], ...realTime, ...after(5) },
  { name: 'changes-export', include: [pacemaker], ...realTime, ...after(5) },
  { name: 'systemd', include: ['test/systemd/*.test.ts'], ...realTime },
  // One file at a time, because each has two or three virtual machines.
  {
    name: 'recipes',
    include: ['test/recipes/*.test.ts'],
    globalSetup: 'test/recipes/package.ts',
    ...realTime,
    maxWorkers: 1,
    ...after(3),
  },
  // One file at a time, because they measure times and processor use.
  { name: 'page', include: ['test/page/*.test.ts'], ...counting, maxWorkers: 1, ...after(2) },
  suite('chaos', 'chaos'),
  suite('pauses', 'chaos'),
  suite('busy', 'integration'),
  suite('networks', 'networks', { maxConcurrency: JSON.parse(process.env['TANDEM_OPTIONS'] ?? '{}')['at-once'] ?? 10 }),
  suite('mysql', 'mysql'),
  suite('lab', 'lab'),
  suite('deb', 'install', { env: {} }),
  suite('rpm', 'install'),
  suite('firsthour', 'install'),
  suite('bundles', 'nodes'),
  suite('debians', 'install'),
]

export default defineConfig({
  test: {
    sequence: { sequencer: SlowFirst },
    projects: projects.map(test => ({ test: { setupFiles: ['test/fixSeed.ts'], ...test } })),
  },
})
