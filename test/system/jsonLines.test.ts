import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { connectForJsonLines } from '../../src/system/jsonLines.ts'

test('a connection gives whole values, also if a character is split or a line is longer than its buffer', async () => {
  const dir = mkdtempSync(`${tmpdir()}/tandem-lines-`)
  const server = createServer().listen(`${dir}/sock`)
  onTestFinished(() => {
    server.close()
    rmSync(dir, { recursive: true, force: true })
  })
  const got: unknown[] = []
  const take = (value: unknown) => void got.push(value)
  const client = connectForJsonLines(`${dir}/sock`, 1 << 20, take, take)
  const [peer] = (await once(server, 'connection')) as [Socket]
  const long = 'é'.repeat(100_000)
  const bytes = Buffer.from(`1\n"é"\nnonsense\n"${long}"\n`)
  peer.write(bytes.subarray(0, 4))
  await expect.poll(() => got).toEqual([1])
  peer.end(bytes.subarray(4))
  await once(client, 'close')
  expect(got).toEqual([1, 'é', 'not a line of JSON: nonsense', long])
})
