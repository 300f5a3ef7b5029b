import { createSocket } from 'node:dgram'
import { afterEach, describe, expect, test, vi } from 'vitest'
import type { Endpoint } from '../../src/beat/endpoints.ts'
import { type OpenLink, openLink } from '../../src/beat/sockets.ts'
import type { LinkName } from '../../src/common/types.ts'
import type { Link } from '../../src/config/settings.ts'
import { eventually } from '../eventually.ts'

const closers: (() => void)[] = []
afterEach(() => {
  for (const close of closers.splice(0)) close()
})

/** A port that is free on this address at this moment. */
async function freePort(address: string): Promise<number> {
  const socket = createSocket('udp4')
  await new Promise<void>(resolve => socket.bind(0, address, resolve))
  const { port } = socket.address()
  socket.close()
  return port
}

async function open(port: number, locals = ['127.0.0.1'], onDatagram = () => {}): Promise<OpenLink> {
  const link: Link = { kind: 'ucast', name: 'ucast lo' as LinkName, device: 'lo', peer: '127.0.0.2', port }
  const place: Endpoint = {
    kind: 'ucast',
    family: 'udp4',
    local: '127.0.0.1',
    locals,
    target: '127.0.0.2',
    port,
    via: '127.0.0.1',
    isShared: false,
    signature: '',
  }
  const opened = openLink(link, place, { onDatagram, onBroken: () => {} })
  closers.push(opened.close)
  await eventually(() => expect(opened.ready()).toBe(true))
  return opened
}

describe('ucast', () => {
  test('a datagram that the kernel drops to report an earlier ICMP message is sent again', async () => {
    // Nothing listens on 127.0.0.2: the first datagram is answered by an ICMP message before the second one is sent.
    const link = await open(await freePort('127.0.0.1'))
    const send = () => new Promise(done => link.send(Buffer.from('heartbeat'), done))
    expect(await Promise.all([send(), send(), send()])).toEqual([null, null, null])
  })

  test('a datagram with the forged address of the peer does not end the heartbeats from the right address', async () => {
    const port = await freePort('127.0.0.2')
    const peer = createSocket('udp4')
    closers.push(() => peer.close())
    const senders = new Set<string>()
    peer.on('message', (_, { address }) => senders.add(address))
    await new Promise<void>(resolve => peer.bind(port, '127.0.0.2', resolve))
    const heard = vi.fn()
    const link = await open(port, ['127.0.0.1', '127.0.0.3'], heard)
    peer.send('heartbeat', port, '127.0.0.1')
    await eventually(() => expect(heard).toHaveBeenCalledTimes(1))
    peer.send('forged', port, '127.0.0.3')
    await eventually(() => expect(heard).toHaveBeenCalledTimes(2))
    link.send(Buffer.from('heartbeat'), () => {})
    await eventually(() => expect(senders).toContain('127.0.0.1'))
  })
})
