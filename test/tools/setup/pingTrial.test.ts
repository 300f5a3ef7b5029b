import { expect, test } from 'vitest'
import { readTrial } from '../../../src/tools/setup/pingNode.ts'

const good = '[1.5] 64 bytes from 10.9.0.2: icmp_seq=2 ttl=64 time=0.048 ms'

test.each([
  [good, 0.048],
  ['[1795253959.606679] 64 bytes from fe80::1%eth0: icmp_seq=65535 ttl=255 time=123 ms', 123],
  ['[1.5] 64 bytes from 10.9.0.2: icmp_seq=2 ident=7 ttl=64 time=1.50 ms', 1.5],
])('a reply of ping: %s', (line, tripMs) => {
  expect(readTrial(`PING 10.9.0.2\n${line}\n`, 1)).toMatchObject({ isComplete: true, tripMs, hasPassedNoRouter: true })
})

test.each([
  '[1795253965.206833] From 10.9.0.1 icmp_seq=1 Destination Host Unreachable',
  '10 packets transmitted, 0 received, +6 errors, 100% packet loss, time 4627ms',
  `${good} (DUP!)`,
  `${good} (BAD CHECKSUM!)`,
  `${good} (DIFFERENT ADDRESS!)`,
  good.replace('time=0.048 ms', '(truncated)'),
])('no reply: %s', line => {
  expect(readTrial(`${line}\n`, 1)).toBeUndefined()
})
