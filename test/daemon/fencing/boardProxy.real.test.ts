/** Debian's fence_redfish, and a board on loopback that notes each password that it gets. */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { boardProxies } from '../../../src/daemon/fencing/boardProxy.ts'
import { openFencePrograms } from '../../../src/daemon/fencing/fenceProgram.ts'
import { pin, pinPath } from '../../../src/files/boards.ts'
import { certificatesIn, newCertificate, newPrivateKey } from '../../../src/system/certificates.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import { needs } from '../../needs.ts'

describe('the certificate of a board', { ...needs('root', 'fence-agents', 'openssl'), timeout: 60_000 }, () => {
  let dir: string
  let server: Server
  let logins: string[]
  const key = newPrivateKey()
  const board = () => ({ host: '127.0.0.1', port: (server.address() as AddressInfo).port })
  const show = (cert: string) => server.setSecureContext({ key, cert })

  beforeEach(async () => {
    dir = mkdtempSync(join(tmpdir(), 'tandem-boards-'))
    logins = []
    server = createServer({ key, cert: newCertificate(key, ['another-name']) }, (request, response) => {
      logins.push(`${request.headers.host} ${atob(request.headers.authorization!.slice(6))}`)
      response.end('{"PowerState": "Off"}')
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
  })
  afterEach(() => {
    server.close()
    rmSync(dir, { recursive: true })
  })

  const opened = (stateDir = dir) => {
    const call = openFencePrograms(
      join(dir, 'logs'),
      monotonicClock,
      boardProxies(stateDir, () => {}),
    )
    const usual = { ip: '127.0.0.1', ipport: `${board().port}`, username: 'ha', password: 'zq', systems_uri: '/s' }
    return (more = {}) =>
      call(
        { program: '/usr/sbin/fence_redfish', parameters: new Map(Object.entries({ ...usual, ...more })) },
        'status',
        { timeoutMs: 20_000 },
      )
  }
  const refused = { code: undefined, isStranger: true, text: expect.stringContaining('shows another certificate') }

  test('a line with ssl_insecure pins the first one, and another server gets no password and cannot say "off"', async () => {
    expect(await opened()({ ssl_insecure: '1' })).toMatchObject({ code: 2 })
    expect(logins.splice(0)).toEqual([`127.0.0.1:${board().port} ha:zq`])
    await expect.poll(() => existsSync(pinPath(dir, board()))).toBe(true)
    show(newCertificate(key, ['127.0.0.1']))
    expect(await opened()({ ssl_insecure: '1' })).toMatchObject(refused)
    expect(logins).toEqual([])
  })

  test('without that word, only a pinned one counts, even if it has expired and has another name', async () => {
    writeFileSync(join(dir, 'key'), key)
    const cert = execFileSync(
      'openssl',
      ['x509', '-new', '-key', join(dir, 'key'), '-subj', '/CN=old', '-days', '-1'],
      { encoding: 'utf8' },
    )
    show(cert)
    expect(await opened()()).toMatchObject({ code: 1, isStranger: true })
    expect(logins).toEqual([])
    await pin(dir, board(), certificatesIn(cert)[0]!)
    expect(await opened()()).toMatchObject({ code: 2 })
    expect(readFileSync(pinPath(dir, board()), 'utf8')).toBe(cert)
  })

  test('a damaged pin accepts no board', async () => {
    await pin(dir, board(), certificatesIn(newCertificate(key, ['a']))[0]!)
    writeFileSync(pinPath(dir, board()), '')
    expect(await opened()({ ssl_insecure: '1' })).toMatchObject(refused)
  })

  test('a pin that cannot be saved holds all the same', async () => {
    writeFileSync(join(dir, 'file'), '')
    const ask = opened(join(dir, 'file'))
    expect(await ask({ ssl_insecure: '1' })).toMatchObject({ code: 2 })
    show(newCertificate(key, ['a']))
    expect(await ask({ ssl_insecure: '1' })).toMatchObject(refused)
  })
})
