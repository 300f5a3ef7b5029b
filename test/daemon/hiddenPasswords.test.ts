import { expect, test } from 'vitest'
import { shellWord } from '../../src/common/shellWord.ts'
import { groupsMeant } from '../../src/config/groupNames.ts'
import { withHiddenPasswords } from '../../src/daemon/status/hiddenPasswords.ts'

const groupOf = (name: string) => ({ name, resources: [{ name, args: name.split('::').slice(1) }] }) as never

test.each(['s3cret', "s3'c&ret", 's3c"r\\et.*'])('hides the password %s in names, commands and arguments', secret => {
  const name = `db::password=${secret}`
  const answer = { name, advice: `type: tandem start ${shellWord(name)}`, why: `db password=${secret} start failed` }
  expect(withHiddenPasswords(answer, [groupOf(name)])).toEqual({
    name: 'db::password=***',
    advice: "type: tandem start 'db::password=***'",
    why: 'db password=*** start failed',
  })
})

test('a group is found by its name with or without the password', () => {
  const [written, shown] = ['db::password=s3cret', 'db::password=***']
  expect(groupsMeant(shown, [groupOf(written), groupOf('web')])).toEqual([groupOf(written)])
  expect(groupsMeant(written, [groupOf(shown), groupOf('web')])).toEqual([groupOf(shown)])
})
