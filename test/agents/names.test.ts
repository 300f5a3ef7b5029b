/** What Tandem knows about DRBD, MySQL and Nagios is in their folders. Comments and sentences for users may name them anywhere. */
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'

const theList = 'src/agents/builtins.ts'
/** The lists of commands and of programs. */
const programs = 'src/programs/'
/** The packages and settings of all usual services, whichever agent runs them. */
const packages = 'src/common/packages.ts'
const serviceFiles = 'src/common/serviceFiles.ts'

/** The files of `tandem setup` that make a new disk or database pair, before any agent can run. */
const inSetup = (names: string): string[] => names.split(' ').map(name => `src/tools/setup/${name}.ts`)

/** `tandem node replace` does the same for one node. */
const replace = 'src/tools/replace/'

/** For each subject: its words, and the files and folders that may have them in their code. */
const subjects = {
  drbd: {
    words: /drbd/i,
    places: [
      ...['src/agents/drbd/', 'src/features/drbd/', theList, programs, packages],
      // The field `drbd` of the status and of the model is released.
      ...['src/protocol/', 'src/web/', 'src/common/model.ts', 'src/config/toModel.ts', 'src/forecast/'],
      // The names of scripts and OCF agents.
      ...[
        'src/resources/safetyClass.ts',
        'src/config/haResources.ts',
        'src/agents/ocf/needs.ts',
        'src/system/installAdvice.ts',
        'src/tools/import/scriptText.ts',
      ],
      // A file system may lie on DRBD, and `keep` must not copy its folder.
      ...['src/agents/filesystem/', 'src/agents/keep/folder.ts'],
      ...inSetup('dataPlan diskSteps disks drbdResource firstSync handlerTrial programs setup start trial'),
      replace,
    ],
  },
  mysql: {
    words: /mysql|mariadb/i,
    places: [
      ...['src/agents/mysql/', 'src/features/mysql/', theList, programs, packages, serviceFiles],
      'src/agents/ocf/needs.ts', // the names of OCF agents
      'src/common/model.ts', // the released model has no flag for its data
      ...inSetup(
        'dataAnswers dataPlan database databaseAccounts databaseTls firstSync mariadb recipes setup trial wayOfCopy',
      ),
      replace,
      'src/tools/close/',
      'src/common/listening.ts', // what a wildcard means to it
      'src/common/secretText.ts', // where its client takes a password
    ],
  },
  nagios: {
    words: /nagios|naemon/i,
    places: [
      ...['src/agents/nagios/', 'src/gearman/', theList, packages, serviceFiles],
      'src/protocol/findings.ts', // the code NAGIOS is released
      'src/tools/setup/install.ts', // which repository of the RHEL family has a package
      ...inSetup('recipes'),
    ],
  },
}

const commentOrString = /\/\*\*[\s\S]*?\*\/|(?<=^|\s)\/\/ .*|'(?:[^'\\\n]|\\.)*'|`(?:[^`\\]|\\[\s\S])*`/gm
/** Leaves out comments, and strings of several words. */
const codeOf = (source: string): string => source.replace(commentOrString, found => (/\s/.test(found) ? '' : found))

const sources = readdirSync('src', { recursive: true, encoding: 'utf8' })
  .filter(path => /\.tsx?$/.test(path))
  .map(path => ({ path: `src/${path}`, code: codeOf(readFileSync(`src/${path}`, 'utf8')) }))

test.each(Object.entries(subjects))('%s is named only in its places', (_, { words, places }) => {
  const naming = sources.filter(({ code }) => words.test(code)).map(({ path }) => path)
  expect(naming).toContain(theList)
  expect(naming.filter(path => !places.some(place => path.startsWith(place)))).toEqual([])
})

test.each([
  ["if (agent === 'drbddisk') wait()", true],
  ['const is = /^drbd/.test(agent)', true],
  ['host.drbd.follow(name)', true],
  ["say('put the folder on DRBD') // DRBD's rule", false],
  ['/** For DRBD. */', false],
])('%s counts: %s', (source, counts) => expect(/drbd/i.test(codeOf(source))).toBe(counts))
