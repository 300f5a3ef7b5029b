import { createSocket, type Socket } from 'node:dgram'
import { afterEach, describe, expect, test, vi } from 'vitest'
import type { Interfaces } from '../../src/beat/endpoints.ts'
import { type Links, newLinks } from '../../src/beat/links.ts'
import type { LinkName } from '../../src/common/types.ts'
import type { Link } from '../../src/config/settings.ts'
import { eventually } from '../eventually.ts'

const lo = { netmask: '255.0.0.0', family: 'IPv4' as const, mac: '00:00:00:00:00:00', internal: true }
const interfaces: Interfaces = { lo: [{ ...lo, address: '127.0.0.1', cidr: '127.0.0.1/8' }] }

const closers: (() => void)[] = []
afterEach(() => {
  for (const close of closers.splice(0)) close()
})

/** Another program of this host, which asks to share the port. Rejects when it is not let in. */
async function intrude(port: number): Promise<Socket> {
  const socket = createSocket({ type: 'udp4', reuseAddr: true })
  await new Promise<void>((resolve, reject) => {
    socket.on('error', reject)
    socket.bind(port, '127.0.0.1', resolve)
  })
  return socket
}

async function freePort(): Promise<number> {
  const socket = await intrude(0)
  const { port } = socket.address()
  socket.close()
  return port
}

const ucast = (peer: string, port: number): Link => {
  return { kind: 'ucast', name: `ucast lo ${peer}` as LinkName, device: 'lo', peer, port }
}

function open(readInterfaces = () => interfaces): {
  links: Links
  troubles: string[]
  settled(open: readonly boolean[]): Promise<void>
} {
  const troubles: string[] = []
  const links = newLinks(
    { onDatagram: () => {}, onTrouble: (code, _, text) => troubles.push(`${code} ${text}`) },
    readInterfaces,
  )
  closers.push(links.close)
  return {
    links,
    troubles,
    settled: open => eventually(() => expect(links.stats().map(link => link.open)).toEqual(open)),
  }
}

describe('the port of the heartbeats', () => {
  test('is shared with no other program', async () => {
    const port = await freePort()
    const { links, settled } = open()
    links.configure([ucast('127.0.0.2', port)], [])
    await settled([true])
    await expect(intrude(port)).rejects.toThrow('EADDRINUSE')
  })

  test('is shared by the links to two peers behind one interface, for as long as there are two', async () => {
    const port = await freePort()
    const { links, troubles, settled } = open()
    const [first, second] = [ucast('127.0.0.2', port), ucast('127.0.0.3', port)]
    links.configure([first], [])
    await settled([true])
    links.configure([second, first], [])
    await settled([true, true])
    links.configure([second], [])
    await settled([true])
    await expect(intrude(port)).rejects.toThrow('EADDRINUSE')
    expect(troubles).toEqual([])
  })

  test('that another program uses is named, and used as soon as it is free', async () => {
    const port = await freePort()
    const other = await intrude(port)
    const { links, troubles, settled } = open()
    links.configure([ucast('127.0.0.2', port)], [])
    await eventually(() => expect(troubles).toHaveLength(1))
    expect(troubles[0]).toBe(
      `link-lost ucast lo 127.0.0.2 carries no heartbeats: another program uses UDP port ${port}; "ss -ulpn" shows which`,
    )
    other.close()
    links.check()
    await settled([true])
    links.check()
    expect(troubles[1]).toMatch(/^link-back/)
  })
})

test('a link to a peer without a route is closed, and heartbeats go on over the others', async () => {
  const { links, troubles, settled } = open()
  links.configure([ucast('192.0.2.1', await freePort()), ucast('127.0.0.2', await freePort())], [])
  await settled([false, true])
  await eventually(() => expect(troubles).toHaveLength(1))
  expect(troubles[0]).toMatch(/^link-lost ucast lo 192.0.2.1 carries no heartbeats: E[A-Z]+: connect E/)
  links.send(Buffer.from('heartbeat'))
  await eventually(() => expect(links.stats().map(link => link.sent)).toEqual([0, 1]))
})

test('a closed link keeps its reason until it is open again', async () => {
  const port = await freePort()
  const other = await intrude(port)
  const { links, troubles } = open()
  links.configure([ucast('127.0.0.2', port)], [])
  await eventually(() => expect(troubles).toHaveLength(1))
  links.check()
  expect(links.stats()[0]).toMatchObject({ open: false, where: expect.stringContaining('another program uses') })
  other.close()
  await eventually(() => {
    links.check()
    expect(links.stats()[0]).toMatchObject({ open: true, where: `from 127.0.0.1 to 127.0.0.2 port ${port}` })
  })
})

test('while the host has no free file handles, open links go on, and others wait for the next one', async () => {
  let full = false
  const { links, troubles, settled } = open(() => {
    if (full) throw new Error('uv_interface_addresses returned EMFILE')
    return interfaces
  })
  const [first, second] = [ucast('127.0.0.2', await freePort()), ucast('127.0.0.3', await freePort())]
  links.configure([first], [])
  await settled([true])
  full = true
  links.check()
  links.configure([first, second], [])
  await settled([true, false])
  expect(troubles).toEqual([
    'link-lost ucast lo 127.0.0.3 carries no heartbeats: the interfaces cannot be read: uv_interface_addresses returned EMFILE',
  ])
  full = false
  links.check()
  await settled([true, true])
})

test('the interfaces are read at each keepalive only while a link is closed, and otherwise at every tenth', async () => {
  let shown = interfaces
  const read = vi.fn(() => shown)
  const { links, settled } = open(read)
  const readsIn = (keepalives: number): number => {
    read.mockClear()
    for (let count = 0; count < keepalives; count += 1) links.watch()
    return read.mock.calls.length
  }
  links.configure([ucast('127.0.0.2', await freePort())], [])
  await settled([true])
  expect(readsIn(30)).toBe(3)
  shown = {}
  expect(readsIn(10)).toBe(10)
  shown = interfaces
  links.watch()
  await settled([true])
})

test('with an exact lease the interfaces are not read while the link hears, even irregularly', async () => {
  const read = vi.fn(() => interfaces)
  let heard = 0
  const links = newLinks({ onDatagram: () => void heard++, onTrouble: () => {} }, read)
  const peer = createSocket('udp4')
  closers.push(links.close, () => peer.close())
  const port = await freePort()
  await new Promise<void>(resolve => peer.bind(port, '127.0.0.2', resolve))
  links.configure([ucast('127.0.0.2', port)], [])
  await eventually(() => expect(links.stats()[0]!.open).toBe(true))
  for (let round = 0; round < 40; round++) {
    peer.send('x', port, '127.0.0.1')
    await eventually(() => expect(heard).toBe(round + 1))
    links.watch(true)
    links.watch(true)
    if (round === 0) read.mockClear()
  }
  expect(read).not.toHaveBeenCalled()
  for (let count = 0; count < 3; count++) links.watch(true)
  expect(read).toHaveBeenCalledTimes(1)
})
