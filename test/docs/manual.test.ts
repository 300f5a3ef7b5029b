/** What holds for the manual as a whole. test/docs/readme.test.ts checks the links and commands of each page. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { expect, test } from 'vitest'
import { type } from '../cli/fake.ts'
import { agents, units } from '../recipes/agents.ts'
import { commandsIn, matches } from './page.ts'

const read = (path: string): string => readFileSync(path, 'utf8')
const filesIn = (...folders: string[]): string[] =>
  folders
    .flatMap(folder => readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(name => `${folder}/${name}`))
    .filter(path => statSync(path).isFile())
const pages = ['README.md', 'CHANGELOG.md', ...filesIn('docs', 'etc-examples').filter(path => path.endsWith('.md'))]

test('each page that a program, unit or example names is there', () => {
  const texts = filesIn('src', 'bin', 'debian', 'etc-examples').map(read)
  const named = texts.flatMap(text => text.match(/(?<=docs\/|doc\/tandem\/)[a-z][\w/-]*\.md/g) ?? [])
  expect(named).toContain('tasks/install.md')
  expect(named.filter(path => !path.startsWith('examples/') && !existsSync(`docs/${path}`))).toEqual([])
})

test('each path of a program of Tandem that a page or an example names is one of the package', () => {
  const installed = read('debian/tandem.links').match(/\S+$/gm)!
  const wrong = ['README.md', ...filesIn('docs', 'etc-examples', 'src')].flatMap(file =>
    (read(file).match(/usr\/s?bin\/tandem[\w-]*/g) ?? []).flatMap(path =>
      installed.includes(path) ? [] : `${file}: /${path}`,
    ),
  )
  expect(wrong).toEqual([])
})

test('the index leads to each page', () => {
  const inFolders = pages.flatMap(path => /^docs\/(?!runbook)(.*\/.*)/.exec(path)?.[1] ?? [])
  expect(inFolders.filter(path => !read('docs/README.md').includes(`](${path})`))).toEqual([])
})

test('the README shows commands and output of the HAProxy recipe, which a test types', () => {
  const typed = commandsIn(read('etc-examples/haproxy-pair/README.md'))
  const isTyped = commandsIn(read('README.md')).map(({ command, sample }) =>
    typed.some(one => one.command === command && matches(sample, one.sample)),
  )
  expect(isTyped).toEqual([true, true])
})

test('the manual lists the agents and units that the tests try', () => {
  const section = read('docs/tasks/services.md').split('## What has been tried')[1]!
  const listed = (kind: string) =>
    RegExp(`\\*\\*${kind}:\\*\\* (.*)`)
      .exec(section)![1]!
      .match(/[\w-]+/g)!
      .sort()
  expect([listed('OCF agents'), listed('Units')]).toEqual(
    [agents, units].map(rows => rows.map(({ name }) => name).sort()),
  )
})

test.each(['VIP', 'STONITH', 'quorum', 'split brain'])('the glossary leads from %s to a page', word => {
  expect(read('docs/reference/words.md')).toMatch(RegExp(String.raw`^\| \[.*\.md.*\| ${word}\b`, 'm'))
})

test('tandem --help begins with setup', async () => {
  const { out } = await type(['tandem', '--help'])
  expect(out.split('\n')[0]).toContain('tandem setup')
  expect(/^ {2}([a-z]+) /m.exec(out)![1]).toBe('setup')
})

test('tandem --help has a dozen commands, and names the call that lists the others', async () => {
  const listed = (text: string): string[] => text.match(/(?<=^ {2})[a-z]+/gm)!
  const short = (await type(['tandem', '--help'])).out
  expect(listed(short)).toHaveLength(12)
  expect(short.split('\n').filter(line => line.length > 80)).toEqual([])
  const all = await type(/^All commands.*: +(.*)/m.exec(short)![1]!.split(' '))
  expect(listed(all.out)).toEqual(expect.arrayContaining([...listed(short), 'switchover', 'drill', 'fence']))
  expect(all).toMatchObject({ code: 0, out: expect.stringContaining('4  refused') })
  expect(await type(['tandem', '--help', '--all'])).toEqual(all)
  expect((await type(['tandem', 'dril'])).err).toContain('Did you mean drill?')
})
