import { describe, expect, test } from 'vitest'
import { fnv1a } from '../../src/common/digest.ts'
import { toModel } from '../../src/config/toModel.ts'
import { isFreeOfData, safetyClass } from '../../src/resources/safetyClass.ts'
import { withoutHome } from '../../src/tools/change/editNodes.ts'
import { unreadableLines } from '../../src/tools/migrate/foreignLines.ts'
import { briefly, filesOf, goodHaCf, read, settingsOf } from './reading.ts'

const agentsIni = '[healthy::proxy]\ncheck = tcp://127.0.0.1:80\n'
const groupOf = (haResources: string) =>
  settingsOf({ haResources, ...(haResources.includes('healthy::') && { agentsIni }) }).groups[0]!

describe('data=none', () => {
  test.each([
    'alpha data=none 10.0.0.9 nginx',
    'alpha 10.0.0.9 nginx Data=None',
    'alpha 10.0.0.9 \\\n data=none nginx',
  ])('is neither a resource nor the name of the group: %s', line => {
    const { name, resources, noData } = groupOf(line)
    expect([name, resources.map(one => one.name), noData]).toEqual(['10.0.0.9', ['10.0.0.9', 'nginx'], true])
  })

  test.each([
    ['alpha 10.0.0.9 healthy::proxy', true, 'at-least-one'],
    ['alpha 10.0.0.9 nginx healthy::proxy', false, 'at-most-one'],
    ['alpha data=none 10.0.0.9 nginx', true, 'at-most-one'],
  ])('%s: free of data is %s, and the class is %s', (line, isFree, kind) =>
    expect([isFreeOfData(groupOf(line)), safetyClass(groupOf(line))]).toEqual([isFree, kind]),
  )

  test.each(['data=no', 'data=', 'data=none,', 'data = none', 'data= none', 'data =none', 'data=yes'])(
    '"%s" is one error that says what to write',
    words => {
      const reading = read({ haResources: `alpha ${words} nginx` })
      expect(briefly(reading)).toEqual(['error HA230 1:7'])
      expect(reading.problems[0]!.fix).toContain('write data=none')
    },
  )

  test.each([
    'Filesystem::/dev/sdb1::/data::ext4',
    'drbddisk::r0',
    'LVM::vg0',
    'ocf::heartbeat:Filesystem::device=/dev/sdb1',
    'keep::/var/lib/app',
    'mysqlrole::db',
  ])('is an error beside %s', resource =>
    expect(briefly(read({ haResources: `alpha data=none 10.0.0.9 ${resource}` }))).toContain('error HA230 1:7'),
  )

  test('leaves a script named "data" alone', () =>
    expect(groupOf('alpha data nginx').resources.map(({ name }) => name)).toEqual(['data', 'nginx']))

  test('must be equal on all nodes, and differs from a node that takes it for a resource', () => {
    const digest = (haResources: string): number => settingsOf({ haResources }).groupsDigest
    expect(digest('alpha x y')).toBe(fnv1a('alpha,beta x y'))
    expect(digest('alpha data=none x y')).toBe(digest('alpha x y data=none'))
    for (const line of ['x y', 'data=none x y', 'x y data=none'])
      expect(digest('alpha data=none x y')).not.toBe(fnv1a(`alpha,beta ${line}`))
  })

  test('reaches the model, survives the removal of the home, and is named before a migration', () => {
    const haResources = 'alpha data=none nginx\n'
    expect(toModel(settingsOf({ haResources })).groups[0]!.noData).toBe(true)
    expect(withoutHome(haResources, 'alpha', goodHaCf)).toBe('beta data=none nginx\n')
    expect(unreadableLines(filesOf({ haResources }))).toContainEqual(
      expect.stringMatching(/^haresources:1: .*"data=none"/),
    )
  })
})
