/** The web servers of the recipe for HAProxy, and a client. Both are at the switch `br0`. */
import { endInput, inNetwork, type Place, startReady } from './place.ts'
import { run } from './shell.ts'

/** Answers each request with the address from which it came. */
const server = `require('http').createServer((request, response) => response.end(request.socket.remoteAddress))
  .listen(80, '0.0.0.0', () => console.log('ready')); process.stdin.resume().on('end', process.exit)`

/** Returns what ends them. */
export async function startWebServers(lan: Place): Promise<() => Promise<void>> {
  for (const last of [11, 12]) await run(inNetwork(lan, ['ip', 'addr', 'add', `10.77.0.${last}/24`, 'dev', 'br0']))
  const started = await startReady(inNetwork(lan, [process.execPath, '-e', server]))
  return () => endInput(started.process)
}

/** The address of the node whose HAProxy passes on a request to the service address; empty if there is no good answer. */
export const servingProxy = (lan: Place): Promise<string> =>
  run(inNetwork(lan, ['curl', '-fsS', '--noproxy', '*', '--max-time', '2', 'http://10.77.0.100/'])).catch(() => '')
