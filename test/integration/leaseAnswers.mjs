/**
 * A stand-in for the socket of tandem-lease: `leaseAnswers.mjs SOCKET ANSWER...`. It gives the answers to `left` in turn, and repeats the
 * last one. A time in an answer runs down from the first question. It ends with its standard input.
 */
import { createServer } from 'node:net'

const [path, ...answers] = process.argv.slice(2)
let firstMs

function next() {
  firstMs ??= performance.now()
  const answer = answers.length > 1 ? answers.shift() : answers[0]
  return answer.replace(/^\d+/, ms => Math.max(0, Math.round(Number(ms) + firstMs - performance.now())))
}

createServer(socket => {
  socket.on('error', () => {}).on('data', text => `${text}` === 'left\n' && socket.write(next()))
}).listen(path, () => console.log('listening'))
process.stdin.on('end', () => process.exit()).resume()
