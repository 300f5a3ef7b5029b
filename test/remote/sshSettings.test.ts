import { expect, test } from 'vitest'
import { parseSshSettings } from '../../src/remote/sshSettings.ts'

const account = { name: 'anna', home: '/home/anna', uid: 1000, gid: 1000, env: { SSH_AUTH_SOCK: '/run/agent' } }
const parse = (...lines: string[]) =>
  parseSshSettings(['hostname 10.0.0.2', 'user admin', ...lines].join('\n'), { node: 'beta', account, ssh: ['ssh'] })

test('files are those of the user who typed the command', () =>
  expect(parse('identityfile ~/.ssh/id_%n', 'userknownhostsfile %d/a /etc/b')).toMatchObject({
    keyFiles: ['/home/anna/.ssh/id_beta'],
    knownHostsFiles: ['/home/anna/a', '/etc/b'],
  }))

test.each([
  ['port 22', { knownAs: '10.0.0.2', agent: '/run/agent', proxy: undefined }],
  ['port 2222', { knownAs: '[10.0.0.2]:2222', port: 2222 }],
  ['hostkeyalias b', { knownAs: 'b' }],
  ['identityagent none', { agent: undefined }],
  ['identityagent ~/agent', { agent: '/home/anna/agent' }],
  ['proxycommand nc %h %p', { proxy: 'nc 10.0.0.2 22' }],
  ['proxyjump a,me@b:23', { proxy: "ssh -J a -W '[10.0.0.2]:22' ssh://me@b:23" }],
])('%s', (line, settings) => expect(parse(line)).toMatchObject(settings))
