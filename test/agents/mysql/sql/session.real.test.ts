/** The real client of the database, in a process that stands still. */
import { once } from 'node:events'
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { openDatabase } from '../../../../src/agents/mysql/sql/session.ts'

const stall = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

/** An error packet in place of the greeting: the shortest answer that a server can give. */
const refusal = Buffer.from('\x07\x00\x00\x00\xff\x10\x04full', 'latin1')

async function logIn(withinMs: number, serve: (socket: Socket, nth: number) => void) {
  let connections = 0
  const server = createServer(socket => serve(socket.on('error', () => {}).resume(), ++connections))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return openDatabase({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, user: 'me' }, withinMs)
}

test('an answer that waits during a stall is read', async () => {
  const login = logIn(1_000, socket => {
    socket.write(refusal)
    stall(2_200)
  })
  await expect(login).rejects.toMatchObject({ kind: 'error', errno: 1040 })
})

test('a server that gives up on the login during a stall is asked again', async () => {
  const login = logIn(20_000, (socket, nth) => {
    if (nth > 1) return void socket.write(refusal)
    stall(700)
    socket.destroy()
  })
  await expect(login).rejects.toMatchObject({ kind: 'error', errno: 1040 })
})

test('a server that hangs is silent', async () => {
  await expect(logIn(200, () => {})).rejects.toMatchObject({
    kind: 'silent',
    message: expect.stringContaining('200 ms'),
  })
})

test('a server whose socket file is removed is silent until it ends', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-socket-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  symlinkSync('.', join(folder, 'link'))
  const server = createServer().listen(join(folder, 'mysqld.sock'))
  await once(server, 'listening')
  rmSync(join(folder, 'mysqld.sock'))
  const open = () => openDatabase({ socket: join(folder, 'link/mysqld.sock'), user: 'me' }, 1_000)
  await expect(open()).rejects.toMatchObject({ kind: 'silent', message: expect.stringContaining('was removed') })
  await once(server.close(), 'close')
  await expect(open()).rejects.toMatchObject({ kind: 'not-running' })
})
