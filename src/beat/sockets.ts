/**
 * The sockets of one link. Each link receives only what was sent to it: a `bcast` socket is bound to the broadcast address, a
 * `mcast` socket to the group on one interface. A `ucast` socket is connected to the peer, so that the kernel drops datagrams
 * from all other addresses before they fill its buffer.
 */
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram'
import type { Link } from '../config/settings.ts'
import type { Endpoint } from './endpoints.ts'

type SendDone = (error: NodeJS.ErrnoException | null) => void

export interface OpenLink {
  readonly endpoint: Endpoint
  ready(): boolean
  /** The number of datagrams that `send` sends. `done` is called for each. */
  sockets(): number
  send(bytes: Uint8Array, done: SendDone): void
  /** Joins the multicast group again if the interface was created anew. */
  rejoin(): void
  close(): void
}

export interface Listener {
  onDatagram(bytes: Buffer, from: RemoteInfo): void
  /** The sockets no longer work, and must be opened again. */
  onBroken(error: NodeJS.ErrnoException): void
}

/**
 * Size of the receive buffer: enough for a few seconds of heartbeats. A full buffer drops new heartbeats. So if this process has
 * paused, a larger buffer would only contain more old heartbeats.
 */
const receiveBufferBytes = 65_536

/**
 * How often to try to send one datagram. If an ICMP error has arrived for a socket, Linux fails the next send on it. All three
 * tries fail only if two more ICMP errors arrive within microseconds.
 */
const mostTries = 3

export function openLink(link: Link, endpoint: Endpoint, { onDatagram, onBroken }: Listener): OpenLink {
  // Node.js can report an error, such as a port in use, before this function returns. Delay it until the caller has the link.
  const listener: Listener = { onDatagram, onBroken: error => queueMicrotask(() => onBroken(error)) }
  switch (link.kind) {
    case 'bcast':
      return openBroadcast(endpoint, listener)
    case 'ucast':
      return openUnicast(endpoint, listener)
    case 'mcast':
      return openMulticast(link, endpoint, listener)
  }
}

/**
 * Opens one socket for each address of this node to which the peer might send, and connects it to the peer. At first all sockets
 * send. Once datagrams of the peer arrive, only the sockets that have received one send. So a forged datagram can make an
 * additional socket send, but cannot silence the socket that the peer uses.
 */
function openUnicast(endpoint: Endpoint, listener: Listener): OpenLink {
  const connected = new Set<Socket>()
  const used = new Set<Socket>()
  const sending = (): ReadonlySet<Socket> => (used.size > 0 ? used : connected)
  const sockets = endpoint.locals.map(address => {
    const socket = newSocket(endpoint, listener)
    socket.on('message', (bytes, from) => {
      if (!connected.has(socket)) return
      used.add(socket)
      listener.onDatagram(bytes, from)
    })
    socket.bind({ address, port: endpoint.port, exclusive: true }, () => {
      attempt(listener, () => socket.connect(endpoint.port, endpoint.target))
    })
    // Do not use the callback of `connect`: Node.js calls it after a failure too, and then emits no error.
    socket.on('connect', () => connected.add(socket))
    return socket
  })
  /** Linux reports an ICMP message as the error of the next call on a connected socket. That call sends nothing: repeat it. */
  function send(socket: Socket, bytes: Uint8Array, done: SendDone, tries = 1): void {
    socket.send(bytes, error => {
      if (error !== null && tries < mostTries && connected.has(socket)) send(socket, bytes, done, tries + 1)
      else done(error)
    })
  }

  return {
    endpoint,
    ready: () => connected.size > 0,
    send(bytes, done) {
      for (const socket of sending()) send(socket, bytes, done)
    },
    sockets: () => sending().size,
    rejoin: () => {},
    close() {
      connected.clear()
      sockets.forEach(close)
    },
  }
}

function openBroadcast(endpoint: Endpoint, listener: Listener): OpenLink {
  return openPair(endpoint, listener, {
    listening: () => {},
    sending: socket => socket.setBroadcast(true),
  })
}

function openMulticast(link: Link & { kind: 'mcast' }, endpoint: Endpoint, listener: Listener): OpenLink {
  const [group = ''] = endpoint.target.split('%')
  const join = (socket: Socket): void => socket.addMembership(group, endpoint.via)
  return openPair(endpoint, listener, {
    listening: join,
    sending: socket => {
      socket.setMulticastInterface(endpoint.via)
      socket.setMulticastTTL(link.ttl)
      socket.setMulticastLoopback(link.loop)
    },
    rejoin: join,
  })
}

interface Pair {
  listening(socket: Socket): void
  sending(socket: Socket): void
  rejoin?(socket: Socket): void
}

/**
 * Opens two sockets. One receives, and is bound to the broadcast address or multicast group. The other one sends, and is bound to
 * an address of this node.
 */
function openPair(endpoint: Endpoint, listener: Listener, pair: Pair): OpenLink {
  let listening = false
  let sending = false
  const receiver = newSocket(endpoint, listener)
  const sender = newSocket({ ...endpoint, isShared: false }, listener)
  receiver.on('message', (bytes, from) => listener.onDatagram(bytes, from))
  receiver.bind({ address: endpoint.target, port: endpoint.port, exclusive: true }, () => {
    listening = attempt(listener, () => pair.listening(receiver))
  })
  sender.bind({ address: endpoint.local, port: 0, exclusive: true }, () => {
    sending = attempt(listener, () => pair.sending(sender))
  })
  return {
    endpoint,
    ready: () => listening && sending,
    sockets: () => 1,
    send: (bytes, done) => sender.send(bytes, endpoint.port, endpoint.target, done),
    rejoin() {
      if (pair.rejoin === undefined || !listening) return
      try {
        pair.rejoin(receiver)
      } catch {
        return // The socket is still a member of the multicast group, which is the usual case.
      }
      attempt(listener, () => pair.sending(sender))
    },
    close() {
      close(receiver)
      close(sender)
    },
  }
}

function newSocket({ family, isShared }: Endpoint, listener: Listener): Socket {
  const socket = createSocket({
    type: family,
    reuseAddr: isShared,
    ipv6Only: family === 'udp6',
    recvBufferSize: receiveBufferBytes,
    // The targets are IP addresses, so skip the DNS lookup: a heartbeat must never wait for a name server.
    lookup: (address, _options, found) => found(null, address, family === 'udp6' ? 6 : 4),
  })
  socket.on('error', (error: NodeJS.ErrnoException) => {
    // An error while receiving is an ICMP message, which any host can forge, and the socket still works. `check` in links.ts
    // notices when an interface or an address is gone.
    if (error.syscall !== 'recvmsg') listener.onBroken(error)
  })
  return socket
}

function attempt(listener: Listener, act: () => void): boolean {
  try {
    act()
    return true
  } catch (error) {
    listener.onBroken(error as NodeJS.ErrnoException)
    return false
  }
}

function close(socket: Socket): void {
  try {
    socket.close()
  } catch {
    // It is closed already.
  }
}
