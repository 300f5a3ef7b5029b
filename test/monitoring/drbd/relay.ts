/** A mail relay outside the guests. It records the event that each message reports, and the guest that sent it. */
import type { GuestName, Lab } from '../../lab/lab.ts'
import { until } from '../../lab/pair.ts'

export const relayAddress = '10.77.0.254'

export interface Mail {
  /** The number in the output of the check; NaN if the message has none. */
  readonly event: number
  readonly from: GuestName
  /** The Message-Id. Two mails have the same one if the queue has sent one message twice. */
  readonly id: string
  readonly atMs: number
}

export interface Relay {
  readonly mails: readonly Mail[]
  start(): Promise<void>
  /** Ends the program, so that connections are refused. */
  stop(): void
}

/** Like a real relay, it takes some time, and it has a message from the final dot on, even if the sender never reads the answer. */
const program = String.raw`
require('node:net').createServer(socket => {
  const from = 'n' + socket.remoteAddress.split('.').pop()
  const answer = text => socket.write(text + '\r\n')
  let message
  require('node:readline').createInterface({ input: socket }).on('error', () => {}).on('line', line => {
    if (message === undefined) {
      if (line === 'DATA') message = ''
      answer({ DATA: '354 go on', QUIT: '221 bye' }[line] ?? '250 ok')
    } else if (line !== '.') message += line + '\n'
    else {
      console.log(from, /^event (\d+)$/m.exec(message)?.[1], /^Message-Id: (.*)$/im.exec(message)?.[1])
      message = undefined
      answer('250 accepted')
    }
  })
  socket.on('error', () => {})
  setTimeout(answer, 300, '220 relay')
}).listen(25, '${relayAddress}', () => console.log('ready'))
`

export function openRelay(lab: Lab): Relay {
  const mails: Mail[] = []
  let end: (() => void) | undefined
  return {
    mails,
    async start() {
      if (end !== undefined) return
      let isReady = false
      end = lab.runOnNetwork([process.execPath, '-e', program], line => {
        const [from, event, id = ''] = line.split(' ')
        if (line === 'ready') isReady = true
        else mails.push({ event: Number(event), from: from as GuestName, id, atMs: Date.now() })
      })
      await until('the relay listens', 30_000, async () => isReady, 50)
    },
    stop() {
      end?.()
      end = undefined
    },
  }
}
