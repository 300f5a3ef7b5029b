import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { shellWord } from '../../src/common/shellWord.ts'

test('a shell reads each quoted word as it was written', () => {
  const words = ['web', 'svc::http://localhost/?a=1&b=2', "it's", '$(id)', 'a b', '*', '~', '#x', 'a\\b', '', '[::1]']
  const printed = execFileSync('sh', ['-c', `printf '%s\\n' ${words.map(shellWord).join(' ')}`], { encoding: 'utf8' })
  expect(printed.split('\n').slice(0, -1)).toEqual(words)
})

test('an ordinary name stays as it is', () => {
  expect(shellWord('IPaddr::10.0.0.9/24/eth0')).toBe('IPaddr::10.0.0.9/24/eth0')
})

/** Commands whose next word is a group, a resource or a path. Names of nodes need no quotes: ha.cf allows only host names. */
const commands = [
  'tandem (start|stop|clear|move|explain|switchover|maintenance o(n|ff)|mysql \\w+|keep restore|agent describe)',
  'tandem check --config-dir',
  '(type|type on [^:]+|run): (chmod \\S+|chown \\S+|rm|mv|umount|modprobe|update-rc.d|systemctl (unmask|disable))',
]

test('no message has a command with an unquoted group, resource or path', () => {
  const unquoted = new RegExp(`(${commands.join('|')}) \\$\\{(?!shellWord\\()`)
  const source = new URL('../../src/', import.meta.url)
  const found = readdirSync(source, { recursive: true, encoding: 'utf8' })
    .filter(path => /\.tsx?$/.test(path))
    .flatMap(path =>
      readFileSync(new URL(path, source), 'utf8')
        .split('\n')
        .flatMap((line, at) => (unquoted.test(line) ? `src/${path}:${at + 1}` : [])),
    )
  expect(found).toEqual([])
})
