/** The suites of `npm run suite` and their options. vitest.config.ts has their files; the tests get the options from test/suite.ts. */
import { parseArgs } from 'node:util'
import { fromConda } from './conda.mjs'
import { biome, knip, leftOut, node, testStep, tsc } from './steps.mjs'

const form = {
  '--short': 'the short form, with fewer rounds',
  '--rounds N': 'the number of rounds of each repeated test',
}
const keep = { '--keep': 'leave the virtual machines running at the end' }
const noMachines = { '--no-machines': 'leave out the tests on virtual machines' }

/** A program of scripts/ as a step. Of an option that stands twice, it takes the last. */
const script = (name, ...words) => ({ name, command: node(`scripts/${name}.mjs`, ...words) })
const fromSeed = () => ['--first', process.env.TANDEM_SEED ?? '1']

/** What each suite of vitest takes. */
const titles = { '--title PATTERN': 'only tests whose title matches this regular expression' }
const optionsOf = name => ({ ...suites[name].options, ...(name !== 'all' && !suites[name].steps && titles) })

/**
 * An option is written as in its help: `N` is a whole number, `COUNT` one from 1, `a|b` a choice, `X,...` a list, and `X...` may be
 * repeated. `projects` are those of vitest; the default is the name of the suite. `skipsBuild`: it needs no build, or makes its own.
 */
export const suites = {
  all: {
    about: 'every suite, with a new seed; it goes on after an interruption. In place of FILE, name suites',
    options: {
      '--short': 'the short form of each suite',
      '--seed COUNT': 'this seed, in place of a new one',
      '--anew': 'begin again, although the last run of this commit is not finished',
      '--status': 'only print which suites have passed on which commit',
      '--list': 'only print the names of the suites, as JSON',
    },
  },
  checks: {
    about: 'types, format, lint and unused code',
    skipsBuild: true,
    steps: () => [
      { name: 'types', command: tsc('-p', '.') },
      { name: 'browser types', command: tsc('-p', 'tsconfig.browser.json') },
      { name: 'format and lint', command: biome('check', '.') },
      { name: 'dead code', command: knip() },
    ],
  },
  workflow: {
    about: 'actionlint on the workflows for GitHub Actions',
    skipsBuild: true,
    async steps() {
      const { path, lack } = await fromConda('actionlint', 'actionlint')
      return [leftOut({ name: 'actionlint', command: [path] }, lack)]
    },
  },
  unit: { about: 'unit tests and stories, on a made-up host', skipsBuild: true },
  slow: { about: 'the unit tests that take seconds, such as the searches', skipsBuild: true, options: form },
  programs: { about: 'tests without daemons that need an installed program, or real time', options: form },
  sim: {
    about: 'schedules of the simulator, from all families of faults',
    skipsBuild: true,
    options: { '--seeds COUNT': 'the number of schedules (2000)' },
    steps: ({ words }) => [script('sim', '--mixed', ...fromSeed(), ...words)],
  },
  exhaustive: {
    about: 'every order of events in small clusters',
    skipsBuild: true,
    options: { '--states COUNT': 'end after so many states (1500000)' },
    steps: ({ words }) => [script('exhaustive', ...words)],
  },
  mutants: {
    about: 'the code without one of its safety rules must fail a test',
    skipsBuild: true,
    options: {
      '--sample COUNT': 'so many mutants, evenly spread over the list (all)',
      '--seeds COUNT': 'the schedules for a mutant that no story notices (3000)',
    },
    // With --sample, a mutant ends at the first story that fails.
    steps: ({ words }) => [script('mutants', '--sample', '100000', '--seeds', '3000', ...words)],
  },
  stories: {
    about: 'only the stories',
    skipsBuild: true,
    projects: ['unit'],
    files: ['test/simulator/stories.test.ts'],
  },
  fencing: {
    about: 'simulated fail-overs with the real fencer',
    skipsBuild: true,
    options: {
      '--failovers COUNT': 'play seeds until so many have happened (3000)',
      '--first N': 'the first seed (TANDEM_SEED, or 1)',
      '--seeds COUNT': 'play so many seeds instead',
      '--short-turns': 'give each pair the advised fence_turn',
      '--log N': 'print the log of this seed',
    },
    steps: ({ words }) => [script('sim-fencing', ...fromSeed(), ...words)],
  },
  integration: { about: 'the tests with real daemons that npm test runs', needs: 'root' },
  long: { about: 'the other tests with real daemons', needs: 'root', projects: ['long', 'long-npm'] },
  'short-times': {
    about:
      'the long forms of the suite long: the exact lease, poor ping nodes, network managers, pauses without heartbeats, HAProxy, the short turn, files of releases, other products',
    needs: 'root',
    projects: ['long'],
    files: [
      'node-exact-lease',
      'node-lease-changes',
      'node-poor-ping',
      'node-network-managers',
      'node-unheard',
      'recipe-haproxy',
      'node-fence-turn',
      'released-files',
      'bench-products',
    ],
    options: form,
  },
  referee: {
    about: 'keepalived and the import read the same files; it and the imported Tandem get the same faults',
    needs: 'root',
    projects: ['long', 'long-reader'],
    files: ['referee'],
    options: form,
  },
  busy: {
    about: 'a pair at deadtime 1 beside busy loops',
    needs: 'root',
    options: { '--minutes COUNT': 'how long (30)', '--loops N': 'the number of busy loops (4)' },
  },
  monitoring: { about: 'the monitoring recipes', needs: 'root', projects: ['monitoring*'], options: form },
  changes: { about: 'commands that change a running cluster', needs: 'root', projects: ['changes*'], options: form },
  page: { about: 'the web page in Chromium', needs: 'root', options: form },
  pictures: {
    about: 'makes the pictures of the documents that are out of date',
    needs: 'root',
    projects: ['page'],
    files: ['pictures'],
    env: { REDRAW: '1', TANDEM_FORM: 'short' },
  },
  recipes: {
    about: 'getting started, PostgreSQL, NFS, HAProxy and Ansible on machines with the package',
    needs: 'root',
    options: form,
  },
  systemd: { about: 'units as resources, in a virtual machine', needs: 'root', options: form },
  chaos: {
    about: 'random faults on real processes',
    needs: 'namespaces',
    options: {
      '--iterations N': 'each runs one scenario (10)',
      '--seed N': 'determines the scenarios, their order and their details (TANDEM_SEED, or 1)',
      '--from N': 'the first iteration of the seed (1)',
      '--only NAME,...': 'only these scenarios',
      '--timing quick|leased': 'replaces the choice of the seed',
      '--policy take|ask|quorum': 'likewise; take and ask need 2 nodes, quorum needs 3',
      '--nodes 2|3': 'likewise',
    },
  },
  pauses: {
    about: 'paused processes and steps of the clock',
    needs: 'namespaces',
    options: {
      '--short N': 'pauses of 0.1 to 0.9 deadtime (500)',
      '--long N': 'pauses of 1.2 to 3 deadtimes (50)',
      '--steps N': 'changes of the wall clock (200)',
      '--own-clock': "allow changes of this machine's clock; only for a virtual machine made for this test",
      '--pairs 1|2|3|4|5|6|7|8': 'clusters that run at the same time (4)',
      '--seed N': 'determines the nodes, the processes and the lengths of the pauses (TANDEM_SEED, or 1)',
    },
  },
  networks: {
    about: 'what status promises, in generated networks',
    needs: 'namespaces',
    options: {
      '--first COUNT': 'the first seed (follows from TANDEM_SEED)',
      '--seeds COUNT': 'the number of networks (100)',
      '--only COUNT,...': 'these seeds instead',
      '--short': 'a few networks with the most different features',
      '--at-once COUNT': 'networks that run at the same time (10)',
      '--product DIR': 'test the built programs of another source tree',
      '--show': 'print the networks, and play nothing',
    },
  },
  mysql: {
    about: 'moves of the primary between real database servers',
    options: {
      '--servers NAME,...': 'mariadb (the installed one; default), mariadb-11.8, mysql-8.0, mysql-8.4, mysql-9, or all',
      '--times COUNT': 'repetitions of each test (100)',
      '--only PART,...':
        'crashes, switchovers, refusals, returns, reseeds, demotes, hang, settings, cases; not by default: files, power-loss, nodes, administration, departures, witness, restores, advice, rounds, sequences, move-times, standstill, four-nodes, compare',
      '--first N': 'of the parts rounds and sequences, the number of the first one (1)',
      '--sequences COUNT': 'random sequences of faults for each server (as --times); TANDEM_SEED chooses them',
      '--at-once COUNT': 'sequences that run at the same time (2)',
      '--witness': 'the sequences have a witness in place of the power switches',
      '--restores': 'each sequence has a restore and a query timeout, and some have work by hand in maintenance',
      '--copies': 'in each sequence, either node loses its power or is rebooted during a new copy',
      '--case WORD,...':
        'of the parts settings, cases, files, administration, departures, witness and restores, only those with one of these words in their name',
    },
  },
  lab: {
    about: 'real DRBD on two or three virtual machines',
    options: {
      '--iterations N':
        'power losses of the active node (20); with --only, rounds of each scenario of fencing or replication (1)',
      '--reboots N': 'orderly reboots of the active node (a quarter of the iterations)',
      '--only WHAT...': 'deaths, scenes, fencing, replication, endurance, or a part of the name of a scenario',
      '--record FILE': 'adds each round of fencing to this file, so that a later run continues',
    },
  },
  witness: {
    about: 'a pair with real DRBD and a witness, judged by what its clients are told',
    needs: 'root',
    options: {
      '--only WHAT...':
        'scenes, restores, sequences, upgrades, or a part of the name of a scene; not by default: restore-sequences, copy-sequences, reboots, short-pauses and backups (with --usual-times), long-pauses',
      '--seeds COUNT': 'the number of random sequences of faults (3)',
      '--first COUNT': 'the seed of the first sequence (follows from TANDEM_SEED)',
      '--usual-times': 'the times that tandem setup writes for guests, also for DRBD',
      '--shortest-times': 'those that it writes for real servers',
      '--without-witness': 'a pair with a ping node, for those restores that can be played in it',
      '--service-watchdogs': 'let systemd kill the daemons of a thawed guest for having hung',
      '--product DIR': 'test the built programs of another source tree',
    },
  },
  debians: { about: 'makes the Debian systems that other suites reuse', needs: 'root', skipsBuild: true },
  deb: {
    about: 'the Debian packages, from the build to the purge',
    skipsBuild: true,
    options: {
      '--suite NAME': 'the Debian release (trixie)',
      '--only PATTERN': 'on the machines, only the stages with a matching name and those that they need',
      ...noMachines,
      ...keep,
    },
  },
  rpm: {
    about: 'the RPMs, as far as Debian allows',
    skipsBuild: true,
    options: {
      '--without-node': 'test the package without Node.js',
      ...noMachines,
      ...keep,
    },
  },
  arm: { about: 'the Debian package on arm64, in an emulator; TANDEM_NODE_ARM64 names its Node.js', skipsBuild: true },
  firsthour: {
    about: 'docs/getting-started/new-pair.md on fresh virtual machines',
    skipsBuild: true,
    options: { '--only readme|unfenced|mistakes': 'only this part', ...keep },
  },
}

export function usageOf(name) {
  const rows =
    name === undefined
      ? Object.entries(suites).map(([one, { about }]) => [one, about])
      : [['FILE', 'only files with this in their path'], ...Object.entries(optionsOf(name))]
  const width = Math.max(...rows.map(([left]) => left.length))
  const lines = rows.map(([left, right]) => `  ${left.padEnd(width)}  ${right}`)
  const about = name === undefined ? 'NAME --help lists the options of a suite.' : suites[name].about
  return [`usage: npm run suite -- ${name ?? 'NAME'} [OPTION...] [FILE...]`, about, '', ...lines].join('\n')
}

/** Returns the options and the files, or a text that says what is wrong. */
export function readWords(name, words) {
  const kinds = Object.fromEntries(Object.keys(optionsOf(name)).map(text => text.slice(2).split(' ').concat('')))
  const declared = Object.entries(kinds).map(([option, kind]) => [
    option,
    { type: kind === '' ? 'boolean' : 'string', multiple: /\w\.\.\.$/.test(kind) },
  ])
  try {
    const { values, positionals } = parseArgs({
      args: words,
      options: Object.fromEntries(declared),
      allowPositionals: true,
    })
    const options = Object.entries(values).map(([option, text]) => [option, readValue(option, kinds[option], text)])
    return { words, options: Object.fromEntries(options), files: positionals }
  } catch (error) {
    return error.message
  }
}

function readValue(option, kind, text) {
  if (kind.endsWith(',...'))
    return text
      .split(',')
      .filter(Boolean)
      .map(one => readValue(option, kind.slice(0, -4), one))
  const least = { N: 0, COUNT: 1 }[kind]
  if (least !== undefined) {
    if (/^\d{1,9}$/.test(text) && Number(text) >= least) return Number(text)
    throw new Error(`--${option} ${text}: write a whole number from ${least}`)
  }
  if (kind.includes('|') && !kind.split('|').includes(text))
    throw new Error(`--${option} ${text}: write ${kind.replaceAll('|', ' or ')}`)
  return text
}

/** @returns {Promise<import('./steps.mjs').Step[]>} */
export async function stepsOf(name, typed) {
  const { steps, projects = [name], files = [], env } = suites[name]
  if (steps !== undefined) return steps(typed)
  const { short, rounds, title } = typed.options
  const step = testStep([name, ...typed.words].join(' '), projects, typed.files.length > 0 ? typed.files : files, {
    TANDEM_OPTIONS: JSON.stringify(typed.options),
    ...(suites[name].options === form && { TANDEM_FORM: short ? 'short' : 'long' }),
    ...(rounds !== undefined && { TANDEM_ROUNDS: String(rounds) }),
    ...env,
  })
  if (title === undefined) return [step]
  return [{ ...step, titles: title, command: [...step.command, `--testNamePattern=${title}`] }]
}

/** The steps of lines of scripts/tiers.mjs. */
export async function stepsOfLines(lines) {
  const steps = []
  for (const [name, ...words] of lines) {
    const typed = readWords(name, words)
    if (typeof typed === 'string') throw new Error(`scripts/tiers.mjs: ${name}: ${typed}`)
    steps.push(...(await stepsOf(name, typed)))
  }
  return steps
}
