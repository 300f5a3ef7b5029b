/** The three tiers of tests. Each line is what follows `npm run suite --`, so that anybody can repeat a step alone. */

/** `npm test`, for a contributor. */
export const quick = [['unit'], ['integration']]

/** Of the tests with real daemons, those for the parts that no unit test can reach: the kernel, the launchers, the release, the manual. */
const scenes =
  `accounts agents-addresses agents-address-upkeep agents-contract agents-exact-lease agents-filesystem agents-renewer integration/beat
  launchers last-resort node-causes node-checks node-closed node-exact-lease node-failures node-false-witness node-fencing node-hooks node-lease-changes
  node-secrets node-sick node-unprotected released-in-place troubleshooting`.split(/\s+/)

/**
 * `.ci/run`, for each change, after `npm test`. One stage follows the other; inside a stage, `width` lines run side by side. So
 * nothing that computes runs beside a test in real time.
 */
export const change = [
  {
    about: 'what computes',
    width: 2,
    lines: [
      ['slow', '--short'],
      ['deb', '--no-machines', '--title', '^(?!.*(second build|apt refuses))'],
      ['checks'],
      ['changes', '--short', 'setup-disk', 'replace-disk'],
    ],
  },
  {
    about: 'real daemons, which mostly wait',
    width: 2,
    lines: [
      ['long', ...scenes],
      ['mysql', '--times', '1', '--only', 'nodes'],
      ['long', 'node-silent-address', '--title', 'drops its ARP'],
    ],
  },
  {
    about: 'what needs both cores in real time',
    width: 1,
    lines: [
      ['programs', '--short'],
      ['page', '--short', 'page/live'],
      ['changes', 'login', '--title', 'this host.*node-ssh, where'],
      ['lab', '--only', 'fencing by board: the active node loses its power'],
    ],
  },
]

const databaseParts =
  'crashes,switchovers,refusals,returns,reseeds,demotes,hang,settings,cases,files,nodes,administration,departures,witness,rounds,sequences,move-times,standstill,four-nodes,compare'
const short = ['--short']

/**
 * `npm run suite -- all`, for the night and before a release: for each suite, the words of its long form and of its short one. The
 * quick suites come first.
 * @type {Record<string, { long?: string[], short?: string[] }>}
 */
export const everything = {
  checks: {},
  workflow: {},
  unit: {},
  programs: { short },
  slow: { short },
  integration: {},
  sim: { long: ['--seeds', '10000'], short: ['--seeds', '400'] },
  exhaustive: { long: ['--states', '500000'], short: ['--states', '20000'] },
  fencing: { long: ['--failovers', '15000'], short: ['--failovers', '500'] },
  long: {},
  debians: {},
  page: { short },
  changes: { short },
  monitoring: { short },
  chaos: { long: ['--iterations', '100'] },
  pauses: { short: ['--short', '20', '--long', '4'] },
  networks: { short },
  'short-times': { short },
  referee: { short },
  busy: { short: ['--minutes', '1'] },
  mysql: {
    long: ['--servers', 'all', '--times', '10', '--sequences', '20', '--only', databaseParts],
    short: ['--servers', 'mariadb,mysql-8.4', '--times', '1', '--sequences', '6', '--only', databaseParts],
  },
  mutants: { short: ['--sample', '15'] },
  systemd: { short },
  recipes: { short },
  deb: {},
  rpm: {},
  arm: {},
  firsthour: { short: ['--only', 'readme'] },
  lab: { short: ['--iterations', '1'] },
  witness: { long: ['--seeds', '75'] },
}
