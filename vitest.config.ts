import { defineConfig } from 'vitest/config'

/** What `npm test` runs of the integration tests. The project `long` has the others. */
const quick = ['agent-test', 'recipes', 'testbed-*', 'node-{life,links,log,recovery,returns,unready}'].map(
  name => `test/integration/${name}.test.ts`,
)

/** Its builds keep a processor busy, so it runs apart from the other long tests. */
const npm = 'test/integration/npm-install.test.ts'

/** It starts keepalived hundreds of times, so it runs apart from the referee that waits in real time. */
const reader = 'test/integration/referee-reader.test.ts'

/** It builds a Debian system, so it runs apart from the tests that count lost probes. */
const login = 'test/changes/login.test.ts'

/** The programs of Pacemaker keep a processor busy. */
const pacemaker = 'test/changes/export.test.ts'

/** These measure the reactions of mon and told to within a second, so they run apart from the files that keep the processors busy. */
const timed = ['two-mons', 'told'].map(name => `test/monitoring/${name}.test.ts`)

/** Node.js reads these certificates at each start, which takes longer than the rest of it. Only npm needs them. */
const env = { NODE_EXTRA_CA_CERTS: '' }

/** Each file has namespaces of its own, and mostly waits. */
const realTime = {
  pool: 'forks',
  maxWorkers: 4,
  env,
  testTimeout: 180_000,
  hookTimeout: 180_000,
  expect: { poll: { timeout: 30_000 } },
} as const

/** One file, whose scenes have time limits of their own. */
const suite = (name: string, folder: string, more = {}) => ({
  name,
  include: [`test/${folder}/${name}.suite.{ts,mjs}`],
  env,
  testTimeout: 0,
  hookTimeout: 0,
  ...more,
})

/** The folders of test/ whose tests have real daemons. */
export const withDaemons = ['integration', 'lab', 'monitoring', 'changes', 'page', 'recipes', 'scenes', 'systemd']

/** The tests outside those folders. The end of a file's name chooses its project. */
const withoutDaemons = (ending: string, others: string[] = []) => ({
  include: [`test/**/*.${ending}.ts`],
  exclude: [`test/{${withDaemons}}/**`, ...others],
  env,
  isolate: false,
  maxWorkers: 2, // also on two cores, where one would be the default
  // These only end a test that hangs. One that computes takes ten times as long on a busy machine, and must not fail for that.
  testTimeout: 900_000,
  hookTimeout: 900_000,
  expect: { poll: { timeout: 20_000 } },
})

const onMadeUpHost = {
  env: { ...env, TZ: 'UTC', LC_ALL: 'C.UTF-8' },
  globalSetup: 'test/madeUpHost/folder.ts',
  setupFiles: ['test/fixSeed.ts', 'test/madeUpHost/setup.ts'],
}

const projects = [
  { name: 'unit', ...withoutDaemons('test', ['**/*.{slow,real}.test.ts']), ...onMadeUpHost },
  // Some of these replace modules of the core, which works only if no other file has loaded them.
  { name: 'slow', ...withoutDaemons('slow.test'), ...onMadeUpHost, isolate: true },
  { name: 'programs', ...withoutDaemons('real.test') },
  { name: 'integration', include: quick, ...realTime },
  {
    name: 'long',
    include: ['test/integration/**/*.test.ts'],
    exclude: [...quick, npm, reader],
    ...realTime,
    maxWorkers: 6,
  },
  { name: 'long-npm', include: [npm], ...realTime, env: {} },
  { name: 'long-reader', include: [reader], ...realTime },
  { name: 'monitoring', include: ['test/monitoring/*.test.ts'], exclude: timed, ...realTime },
  { name: 'monitoring-timed', include: timed, ...realTime },
  { name: 'changes', include: ['test/changes/*.test.ts'], exclude: [login, pacemaker], ...realTime },
  { name: 'changes-login', include: [login], ...realTime },
  { name: 'changes-export', include: [pacemaker], ...realTime },
  { name: 'systemd', include: ['test/systemd/*.test.ts'], ...realTime },
  // One file at a time, because each has two or three virtual machines.
  {
    name: 'recipes',
    include: ['test/{recipes,scenes}/*.test.ts'],
    globalSetup: 'test/recipes/package.ts',
    ...realTime,
    maxWorkers: 1,
  },
  // One file at a time, because they measure times and processor use.
  { name: 'page', include: ['test/page/*.test.ts'], ...realTime, maxWorkers: 1 },
  suite('chaos', 'chaos'),
  suite('pauses', 'chaos'),
  suite('busy', 'integration'),
  suite('networks', 'networks', { maxConcurrency: JSON.parse(process.env['TANDEM_OPTIONS'] ?? '{}')['at-once'] ?? 10 }),
  suite('mysql', 'mysql'),
  suite('lab', 'lab'),
  suite('witness', 'lab/witness'),
  suite('deb', 'install', { env: {} }),
  suite('rpm', 'install'),
  suite('arm', 'arm', { globalSetup: 'test/recipes/package.ts' }),
  suite('firsthour', 'install'),
  suite('debians', 'install'),
]

/** Vite does not know `with { type: 'text' }`. */
const perlAsText = {
  name: 'perl-as-text',
  transform: (text: string, path: string) =>
    path.endsWith('.pl') ? `export default ${JSON.stringify(text)}` : undefined,
}

export default defineConfig({
  test: {
    cache: false, // or the order of the files would depend on earlier runs
    // One project after the other, so that nothing that computes runs beside a test in real time.
    projects: projects.map((test, at) => ({
      plugins: [perlAsText],
      test: { setupFiles: ['test/fixSeed.ts'], sequence: { groupOrder: at + 1 }, ...test },
    })),
  },
})
