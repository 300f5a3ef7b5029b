/** The agent webui with a real certificate and the real `ss`. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import type { Server } from 'node:http'
import { createServer as createSecure } from 'node:https'
import { createServer as createTcp } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import type { Host } from '../../../src/agents/base/host.ts'
import { askWeb } from '../../../src/agents/check/network.ts'
import { checkPort } from '../../../src/agents/webui/webui.ts'
import type { RunRequest } from '../../../src/system/runner.ts'
import { needs } from '../../needs.ts'

const closing: (() => void)[] = []
afterEach(() => {
  for (const close of closing.splice(0)) close()
})

async function listening(server: { listen: Server['listen']; address: Server['address']; close(): unknown }) {
  await new Promise<void>(resolve => void server.listen(0, '127.0.0.1', resolve))
  closing.push(() => void server.close())
  return (server.address() as { port: number }).port
}
const ask = (port: number, timeoutMs = 20_000, scheme = 'http', certificate = true) =>
  askWeb({ url: new URL(`${scheme}://127.0.0.1:${port}/nagios/`), timeoutMs, certificate })

test('refuses a self-signed certificate unless any certificate is accepted', needs('openssl'), async () => {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-webui-'))
  closing.push(() => rmSync(dir, { recursive: true }))
  const words = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', '/CN=localhost', '-days', '2']
  expect(spawnSync('openssl', [...words, '-keyout', 'key', '-out', 'cert'], { cwd: dir }).status).toBe(0)
  const [key, cert] = ['key', 'cert'].map(name => readFileSync(join(dir, name)))
  const port = await listening(createSecure({ key: key!, cert: cert! }, (_, response) => void response.end('safe')))
  expect(await ask(port, 20_000, 'https')).toEqual({
    failure: expect.stringContaining(
      'its certificate is self-signed; install a valid one, or write "certificate = off"',
    ),
  })
  expect(await ask(port, 20_000, 'https', false)).toEqual({ status: 200, text: 'safe' })
})

/** The real `ss`. */
const hostWithSs = {
  async run({ file, args = [] }: RunRequest) {
    const { status, stdout } = spawnSync(file, [...args], { encoding: 'utf8' })
    return { ok: status === 0, end: { by: 'exit', code: status }, output: stdout, command: file }
  },
} as unknown as Host

test('names the program that uses the port', needs('iproute2'), async () => {
  const server = createTcp()
  await new Promise<void>(resolve => void server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as { port: number }
  const url = new URL(`http://10.0.0.9:${port}/nagios/`)
  expect(await checkPort(hostWithSs, 'web', url)).toEqual([
    {
      level: 'error',
      text: expect.stringMatching(
        new RegExp(`^port ${port} is used by .*process ${process.pid}\\); stop that program`),
      ),
    },
  ])
  await new Promise(resolve => server.close(resolve))
  expect(await checkPort(hostWithSs, 'web', url)).toEqual([])
})
