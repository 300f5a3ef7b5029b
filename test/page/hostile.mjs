/**
 * `node hostile.mjs PORT`: attacks the port on loopback until its standard input ends. It prints its number of connections when the
 * attack is in full progress, and again at the end.
 */
import { connect } from 'node:net'

const head = path => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n`
const megabyte = Buffer.alloc(1 << 20, 'x')
const endless = socket => socket.write(megabyte, error => error || endless(socket))

/** How many clients do the same at once, and what each of them does. A client connects again when it is disconnected. */
const attacks = [
  [150, socket => socket.resume()],
  [
    50,
    socket => {
      socket.resume().write(`${head('/')}X: `)
      const timer = setInterval(() => socket.write('x'), 200)
      socket.on('close', () => clearInterval(timer))
    },
  ],
  [50, socket => socket.write(`${head('/events')}\r\n`)], // never reads
  [20, socket => socket.write(`${head('/')}\r\n`)],
  [2, socket => socket.resume().write(`${head('/')}X: `, () => endless(socket))],
  [2, socket => socket.resume().write(`${head('/')}Content-Length: 9999999999\r\n\r\n`, () => endless(socket))],
  [2, socket => socket.resume().write(`${head('/status.json')}\r\n`.repeat(5_000))],
  ...['/', '/status.json', '/metrics', '/model.json'].map(path => [
    10,
    socket => socket.resume().write(`${head(path)}\r\n`),
  ]),
]

let connections = 0
function attack(behave) {
  if (++connections === 500) console.log(connections)
  const socket = connect(Number(process.argv[2]), '127.0.0.1', () => behave(socket))
  socket.on('error', () => undefined).on('close', () => attack(behave))
}

for (const [count, behave] of attacks) for (let i = 0; i < count; i++) attack(behave)
process.stdin.resume().on('end', () => {
  console.log(connections)
  process.exit()
})
