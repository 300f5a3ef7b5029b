/**
 * Idle TCP connections.
 *
 *   tcpPeer.mjs serve ADDRESS:PORT...     answers each line with itself
 *   tcpPeer.mjs connect ADDRESS:PORT...   connects, and again at once after an error. For each line that it reads, it prints what has
 *                                         become of each connection; after the line `ask`, only when the open ones have answered
 */
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { createInterface } from 'node:readline'

const [role, ...places] = process.argv.slice(2)
const placeOf = text => ({ host: text.replace(/:\d+$/, ''), port: Number(text.split(':').at(-1)) })
const events = Object.fromEntries(places.map(place => [place, []]))
const open = new Map()

function call(place) {
  const socket = connect(placeOf(place))
  socket.on('connect', () => {
    open.set(place, socket)
    events[place].push('open')
  })
  socket.on('data', () => events[place].push('answer'))
  socket.on('error', ({ code }) => {
    if (!open.delete(place)) return
    events[place].push(code)
    call(place)
  })
  return socket
}

function ask(socket) {
  socket.write('\n')
  return once(socket, 'data')
}

const serve = place => createServer(socket => socket.on('error', () => {}).pipe(socket)).listen(placeOf(place))
await Promise.all(
  places.map(place => (role === 'serve' ? once(serve(place), 'listening') : once(call(place), 'connect'))),
)
console.log('ready')
for await (const line of createInterface({ input: process.stdin })) {
  if (line === 'ask') await Promise.allSettled([...open.values()].map(ask))
  console.log(JSON.stringify(events))
}
process.exit()
