/** The real wrappers of Heartbeat make the same OCF parameters of their arguments as Tandem. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parseServiceAddress } from '../../../src/agents/address/serviceAddress.ts'
import type { ServiceAddress } from '../../../src/agents/base/addresses.ts'
import { isProblem } from '../../../src/agents/base/results.ts'
import { parseMountSpec } from '../../../src/agents/filesystem/mountSpec.ts'
import { translate } from '../../../src/agents/ocf/ocf.ts'
import { needs, program } from '../../needs.ts'
import { cases } from './wrapperCases.ts'

/** undefined if neither the package of Heartbeat nor a copy of its files is on this host. */
const wrappers = [process.env['TANDEM_HEARTBEAT_WRAPPERS'], '/etc/ha.d/resource.d'].find(
  dir => dir && existsSync(join(dir, 'hto-mapfuncs')),
)

describe('the real wrappers of Heartbeat', needs(program(wrappers, 'hto-mapfuncs of Heartbeat')), () => {
  let dir: string
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), 'tandem-wrappers-'))
    // Prints the parameters instead of running the agent.
    writeFileSync(
      join(dir, 'hto-mapfuncs'),
      'ra_execocf() { echo "TYPE=$OCF_TYPE"; env | grep ^OCF_RESKEY_ || :; }\npingargs() { :; }\n',
    )
  })
  afterAll(() => rmSync(dir, { recursive: true, force: true }))

  function parametersOf(name: string, args: readonly string[]): Record<string, string> {
    const text = readFileSync(join(wrappers ?? '', name), 'utf8')
    expect(text).toMatch(/^\. .*hto-mapfuncs$/m)
    const path = join(dir, name)
    writeFileSync(path, text.replace(/^\. .*hto-mapfuncs$/m, `. ${dir}/hto-mapfuncs`))
    const lines = execFileSync('/bin/sh', [path, ...args, 'start'], { encoding: 'utf8' })
      .trim()
      .split('\n')
    expect(lines[0]).toBe(`TYPE=${name}`)
    return Object.fromEntries(
      lines.slice(1).map(line => {
        const at = line.indexOf('=')
        return [line.slice('OCF_RESKEY_'.length, at), line.slice(at + 1).trim()]
      }),
    )
  }

  test.each(cases)('%s %j', (name, args) => {
    const agent = translate(name, args)
    expect(agent && !isProblem(agent) && agent.parameters).toEqual(parametersOf(name, args))
  })

  test('Filesystem, which is built in', () => {
    const { device, directory, fstype, options } = parametersOf('Filesystem', [
      'LABEL=data',
      '/data',
      'ext4',
      'noatime,acl',
    ])
    expect(parseMountSpec(['LABEL=data', '/data', 'ext4', 'noatime,acl'])).toEqual({
      source: { type: 'tag', tag: 'LABEL', value: device?.slice('LABEL='.length) },
      directory,
      fstype,
      options: options?.split(','),
    })
  })

  test.each(['10.0.0.9', '10.0.0.9/24', '10.0.0.9/24/eth0', '10.0.0.9/24/eth0/10.0.0.255', '10.0.0.9/24/10.0.0.255'])(
    'IPaddr2 %s, which is built in',
    text => {
      const { ip, cidr_netmask: mask, nic, broadcast } = parametersOf('IPaddr2', [text])
      const wanted = parseServiceAddress(text) as ServiceAddress
      expect(wanted.address).toBe(ip)
      expect(wanted.prefix).toBe(mask ? Number(mask) : undefined)
      expect(wanted.device ?? '').toBe(nic ?? '')
      // If the broadcast address is missing, the wrapper wrongly passes the name of the interface.
      expect(wanted.broadcast ?? '').toBe(broadcast === nic ? '' : (broadcast ?? ''))
    },
  )
})
