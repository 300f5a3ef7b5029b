import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { AlertWay } from '../../../src/config/settings.ts'
import type { Message } from '../../../src/features/alerts/message.ts'
import { type Outbox, openOutbox } from '../../../src/features/alerts/outbox.ts'
import { firstAccepted, openSend } from '../../../src/features/alerts/send.ts'
import { monotonicClock as clock } from '../../../src/system/clock.ts'
import { needs } from '../../needs.ts'

let dir: string
const closers: (() => unknown)[] = []
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-alerts-'))
  closers.push(() => rmSync(dir, { recursive: true, force: true }))
})
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close()
})

const until = async (what: () => boolean): Promise<void> => {
  for (let i = 0; i < 4_000 && !what(); i++) await sleep(20)
  expect(what()).toBe(true)
}

interface Relay {
  readonly port: number
  /** The accepted mails. */
  readonly mails: string[]
}

/** A mail relay. `confirms` says whether it answers after it has accepted mail number N. */
async function startRelay(confirms: (mail: number) => boolean = () => true): Promise<Relay> {
  const mails: string[] = []
  const server = createServer(socket => {
    let text = ''
    let mail: string | undefined
    socket.on('error', () => undefined)
    socket.write('220 relay ESMTP\r\n')
    socket.on('data', data => {
      text += data
      for (let end = text.indexOf('\r\n'); end >= 0; end = text.indexOf('\r\n')) {
        const line = text.slice(0, end)
        text = text.slice(end + 2)
        if (mail !== undefined && line !== '.') mail += `${line}\n`
        else if (mail !== undefined) {
          if (confirms(mails.push(mail))) socket.write('250 accepted\r\n')
          else socket.destroy()
          mail = undefined
        } else if (line === 'DATA') {
          mail = ''
          socket.write('354 go on\r\n')
        } else if (line === 'QUIT') socket.end('221 bye\r\n')
        else socket.write('250 relay\r\n')
      }
    })
  })
  return { port: await listen(server), mails }
}

async function listen(server: Server): Promise<number> {
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  closers.push(() => server.close())
  return (server.address() as AddressInfo).port
}

/** A port on which nothing listens. */
async function deadPort(): Promise<number> {
  const server = createServer()
  const port = await listen(server)
  await new Promise(resolve => server.close(resolve))
  return port
}

const mailVia = (port: number): AlertWay => ({ kind: 'mail', to: ['ops@example.com'], relay: `127.0.0.1:${port}` })

const message = (subject: string): Message => ({
  id: subject,
  type: 'failure',
  subject,
  body: 'x\n',
  atMs: 0,
  about: [],
})

function outboxFor(ways: () => readonly AlertWay[]): Outbox & { readonly said: readonly string[] } {
  const send = openSend(join(dir, 'logs'), clock)
  const sender = { node: 'alpha', clusterName: 'lab', nodes: ['alpha', 'beta'] }
  const said: string[] = []
  const outbox = openOutbox({
    clock,
    send: one => firstAccepted(send(one, { ways: ways(), sender })),
    onChange: () => undefined,
    say: text => said.push(text),
    pauseMs: 50,
  })
  closers.push(outbox.close)
  return { ...outbox, said }
}

const subjects = ({ mails }: Relay): string[] => mails.map(mail => /^Subject: (.*)$/m.exec(mail)![1]!).sort()
const incidents = Array.from({ length: 50 }, (_, i) => `incident ${String(i + 1).padStart(2, '0')}`)

test('the first relay is dead: each of 50 messages arrives once by the second one', needs('curl'), async () => {
  const relay = await startRelay()
  const dead = await deadPort()
  const outbox = outboxFor(() => [mailVia(dead), mailVia(relay.port)])
  for (const incident of incidents) outbox.add({ message: message(incident) })
  await until(() => outbox.all().length === 0)
  expect(subjects(relay)).toEqual(incidents.map(incident => `tandem: ${incident}`))
})

test(
  'all relays are dead at first, and later some confirmations are lost: only those messages come twice',
  needs('curl'),
  async () => {
    const relay = await startRelay(mail => mail % 10 !== 0)
    const dead = await deadPort()
    let ways = [mailVia(dead)]
    const outbox = outboxFor(() => ways)
    for (const incident of incidents) outbox.add({ message: message(incident) })
    await until(() => outbox.waiting()?.count === 50)
    expect(outbox.waiting()!.why).toContain(`alert mail ops@example.com via 127.0.0.1:${dead}: exit code 7`)
    ways = [mailVia(dead), mailVia(relay.port)]
    await until(() => outbox.all().length === 0)
    const all = subjects(relay)
    expect([...new Set(all)]).toEqual(incidents.map(incident => `tandem: ${incident}`))
    expect(all).toHaveLength(50 + Math.floor(all.length / 10))
  },
)

function script(name: string, body: string): AlertWay {
  writeFileSync(join(dir, name), `#!/bin/sh\n${body}\n`, { mode: 0o755 })
  return { kind: 'program', program: join(dir, name), args: [] }
}

test('a program that hangs delays no message', async () => {
  const ways = [script('hangs', `echo $$ >>${dir}/hangs.pids; sleep 600`), script('works', `cat >>${dir}/works.out`)]
  const outbox = outboxFor(() => ways)
  for (const incident of incidents.slice(0, 10)) outbox.add({ message: message(incident) })
  await until(() => outbox.all().length === 0)
  expect(readFileSync(join(dir, 'works.out'), 'utf8').match(/tandem: incident/g)).toHaveLength(10)
  const pids = () => readFileSync(join(dir, 'hangs.pids'), 'utf8').trim().split('\n')
  await expect.poll(pids).toHaveLength(10)
  // Throws if one of them has reached its time limit before the messages were through.
  for (const pid of pids()) process.kill(-Number(pid), 'SIGKILL')
})

test('a program that other users can change is not run', needs('root'), async () => {
  const way = script('open', `touch ${dir}/ran`)
  chmodSync(join(dir, 'open'), 0o777)
  const outbox = outboxFor(() => [way])
  outbox.add({ message: message('x') })
  await until(() => outbox.waiting() !== undefined)
  expect(outbox.waiting()!.why).toContain('users other than root can write to')
  expect(() => readFileSync(join(dir, 'ran'))).toThrow()
})

test('a message of another node is sent only if that node dies', async () => {
  const outbox = outboxFor(() => [script('works', `cat >>${dir}/works.out`)])
  outbox.add({ message: message('of beta'), by: 'beta' })
  outbox.add({ message: message('of gamma'), by: 'gamma' })
  outbox.takeOver(node => node === 'beta')
  await until(() => outbox.all().length === 1)
  expect(readFileSync(join(dir, 'works.out'), 'utf8')).toBe('tandem: of beta\n\nx\n')
  expect(outbox.all()[0]!.by).toBe('gamma')
})
