/** The tests on guests run with the files of `tandem setup`, and `further` has all else. */
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { readResources } from '../../src/agents/drbd/config.ts'
import { directives } from '../../src/config/directives.ts'
import { resourceText } from '../../src/tools/setup/drbdResource.ts'
import { further, quickDrbd, resourceFile } from '../lab/settings.ts'

const withoutComments = (text: string): string => text.replace(/\/\*\*.*?\*\/|^\s*\/\/[^\n]*/gms, '')

const sources = readdirSync('test/lab', { recursive: true, encoding: 'utf8' })
  .filter(name => name.endsWith('.ts') && !name.startsWith('settings.'))
  .map(name => ({ name, text: withoutComments(readFileSync(`test/lab/${name}`, 'utf8')) }))

const foundBy = (pattern: RegExp): string[] =>
  sources.flatMap(({ name, text }) => [...text.matchAll(pattern)].map(([all, word]) => word ?? `${name}: ${all}`))

test('no test has a resource or an ha.cf of its own', () =>
  expect(foundBy(/resource \w+ {|\b(?:net|disk|options|handlers) {|\bnode n1\b|\bkeepalive \d/g)).toEqual([]))

test('the list has each option of DRBD that a scene changes later', () => {
  const changed = foundBy(/(?:-options|drbdadm connect)((?: --[\w-]+=\S+)+)/g).flatMap(
    words => words.match(/(?<= --)[\w-]+/g)!,
  )
  expect(changed.length).toBeGreaterThan(0)
  expect(changed.filter(key => !(key in further.drbd))).toEqual([])
})

test('the list has each directive that a scene changes later', () => {
  const changed = foundBy(/(?:s\/\^|echo )(\w+)/g).filter(word => word in directives)
  expect(changed.length).toBeGreaterThan(0)
  expect(changed.filter(key => !(key in further.haCf))).toEqual([])
})

test('each setting of the list is used', () => {
  const all = [...sources.map(({ text }) => text), JSON.stringify(quickDrbd), 'logfile:'].join('\n')
  const isUsed = (key: string): boolean => new RegExp(`\\b${key}['"]?[:=]|(s/\\^|echo )${key}`).test(all)
  expect([...Object.keys(further.drbd), ...Object.keys(further.haCf)].filter(key => !isUsed(key))).toEqual([])
})

test.each([true, false])('a resource differs from that of setup in just its further settings; DRBD 9: %s', isNine => {
  const ends = ['n1', 'n2'].map(host => ({ host, disk: '/dev/ubdb', address: `10.77.0.${host[1]}` }))
  const ofSetup = resourceText({ name: 'r0', minor: 0, port: 7788, isNine, secret: 'of-the-lab', ends }, true)
  const optionsIn = (text: string) => Object.fromEntries(readResources(text).get('r0')!.options)
  expect(resourceFile({ isNine, hasHandler: true })).toBe(ofSetup)
  expect(optionsIn(resourceFile({ isNine, hasHandler: true }, { timeout: 25, 'c-max-rate': '4M' }))).toEqual({
    ...optionsIn(ofSetup),
    'net.timeout': '25',
    'disk.c-max-rate': '4M',
  })
})
