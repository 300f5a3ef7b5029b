/** Files with far more text than a cluster needs, such as a log that was appended by mistake. */
import { describe, expect, test } from 'vitest'
import { renderProblems } from '../../src/config/render.ts'
import { mistakes } from './largeFiles.ts'
import { filesOf, goodHaCf, goodKeys, goodResources, read, settingsOf } from './reading.ts'

const good = { haCf: goodHaCf, haResources: goodResources, authKeys: goodKeys, agentsIni: '[default]\n' }

describe.each(Object.entries(good))('at the end of %s', (file, before) => {
  test.each(Object.entries(mistakes))('%s is refused with a short list of errors', (_, text) => {
    const texts = { [file]: before + text(200_000) }
    const { settings, problems } = read(texts)
    expect(settings).toBeUndefined()
    expect(problems.length).toBeLessThan(60)
    expect(JSON.stringify(problems).length).toBeLessThan(40_000)
    expect(renderProblems(problems, filesOf(texts), { format: 'text', color: false }).length).toBeLessThan(40_000)
  })
})

test('the last problem says that the rest of the file was not checked, and the other files are checked', () => {
  const { problems } = read({ haCf: goodHaCf + 'nonsense\n'.repeat(500), authKeys: 'auth 1\n' })
  expect(problems.filter(({ file }) => file === 'ha.cf').at(-1)).toMatchObject({ level: 'error', code: 'HA004' })
  expect(problems.at(-1)).toMatchObject({ file: 'authkeys', code: 'HA303' })
})

test('too many groups are counted, and the host is not asked about all of them', () => {
  const haResources = Array.from({ length: 5_000 }, (_, nth) => `alpha script${nth}\n`).join('')
  const asked = new Set<string>()
  const { problems } = read({ haResources }, { hasScript: name => asked.add(name).size > 0 })
  expect(problems).toMatchObject([{ code: 'HA212', line: 101, text: '5000 groups are too many: the limit is 100' }])
  expect(asked.size).toBeLessThanOrEqual(101)
})

test('no number of warnings makes a file unusable, but only the first are listed', () => {
  const { settings, problems } = read({ haCf: `${'keepalive 2\n'.repeat(2_000)}${goodHaCf}` })
  expect(settings?.timing.keepaliveMs).toBe(1_000)
  expect(problems.length).toBe(201)
  expect(problems.at(-1)).toMatchObject({ level: 'warning', code: 'HA005' })
})

test('an error after many warnings is found', () => {
  const { settings, problems } = read({ haCf: `${'debug\n'.repeat(500)}${goodHaCf}deadtime soon\n` })
  expect(settings).toBeUndefined()
  expect(problems.map(({ code }) => code)).toContain('HA103')
})

test('long lines that are correct stay correct', () => {
  const long = 'x'.repeat(100_000)
  const addresses = Array.from({ length: 2_000 }, (_, nth) => `10.0.${1 + (nth >> 7)}.${1 + (nth & 127)}/16/eth0`)
  const haResources = `alpha ${addresses.join(' ')} app::${long} # ${long}\n`
  const { groups } = settingsOf({ haCf: `# ${long}\n${goodHaCf}`, haResources })
  expect(groups[0]!.resources.length).toBe(2_001)
  expect(groups[0]!.resources.at(-1)!.args).toEqual([long])
})
