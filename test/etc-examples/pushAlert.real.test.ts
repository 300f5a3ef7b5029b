/** The alert of etc-examples/two-mons with the real curl, and a server on loopback. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { needs } from '../needs.ts'

test.for([
  [[200], /^$/],
  [[503, 429, 'reset', 200], /^$/],
  [[401], /status 401/],
  [[503, 403], /status 403/],
] as const)(
  'the server answers %j',
  { ...needs('curl'), timeout: 90_000, concurrent: true },
  async ([answers, logged], { onTestFinished }) => {
    const dir = mkdtempSync(join(tmpdir(), 'tandem-push-alert-'))
    writeFileSync(join(dir, 'logger'), '#!/bin/sh\ncat\n', { mode: 0o755 })
    const bodies: string[] = []
    const server = createServer(async (request, response) => {
      const answer = answers[bodies.push(await text(request)) - 1] ?? answers.at(-1)!
      if (answer === 'reset') request.socket.destroy()
      else response.writeHead(answer).end('a page\n200')
    }).listen(0, '127.0.0.1')
    await once(server, 'listening')
    onTestFinished(() => {
      server.close()
      rmSync(dir, { recursive: true })
    })
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/topic`
    const running = promisify(execFile)('etc-examples/two-mons/push.alert', ['-g', 'pair', '-s', 'tandem', url], {
      env: { PATH: `${dir}:/usr/bin:/bin` },
    })
    running.child.stdin!.end('down')
    const { stdout } = await running
    expect(bodies).toEqual(answers.map(() => expect.stringMatching(/^ALERT pair\/tandem on \S+: down$/)))
    expect(stdout.replace(/^curl: .*\n/gm, '')).toMatch(logged)
  },
)
