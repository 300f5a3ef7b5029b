/** Records packets with tcpdump. */
import { spawn } from 'node:child_process'
import { patienceMs, until } from './shell.ts'

/** Returns when tcpdump listens. `enter`: the words that run it in a network namespace. `count`: how many of its lines match. */
export async function capture([file = '', ...enter]: readonly string[], device: string, ...filter: readonly string[]) {
  const child = spawn(file, [...enter, 'tcpdump', '-l', '-n', '-vv', '-i', device, ...filter])
  let text = ''
  child.stdout.on('data', chunk => {
    text += String(chunk)
  })
  let said = ''
  child.stderr.on('data', chunk => {
    said += String(chunk)
  })
  await until('tcpdump to listen', patienceMs, () => said.includes('listening on'))
  return {
    count: (pattern: RegExp) => text.split('\n').filter(line => pattern.test(line)).length,
    stop: () => void child.kill(),
  }
}
