/** Simulates the parts of the kernel and of `ip -force -j -batch -` that the address keeper uses. */
import type { Clock } from '../../../src/system/clock.ts'
import type { ChildEvents } from '../../../src/system/longLived.ts'

interface Entry {
  address: string
  prefix: number
  device: string
  /** undefined = for ever */
  expiresMs: number | undefined
  deprecated?: boolean
}

export function fakeKernel(clock: Clock) {
  const entries: Entry[] = []
  const devices = ['lo', 'eth0']
  const kernel = {
    entries,
    devices,
    routes: [{ dst: '10.9.0.0/24', dev: 'eth0' }],
    up: true,
    carrier: true,
    /** NetworkManager is in charge of the interfaces. */
    isManaged: false,
    mac: '02:00:00:00:00:01',
    /** Addresses that cannot be added. */
    refused: new Set<string>(),
    /** Commands have no effect and get no answer. */
    hangs: false,
    /** Commands have their effect, but get no answer. */
    isSilent: false,
    has: (address: string) => current().some(entry => entry.address === address),
    respond(text: string, events: ChildEvents) {
      if (kernel.hangs) return
      for (const line of text.split('\n').filter(Boolean)) {
        const answer = execute(line.split(' '), events)
        if (answer !== undefined && !kernel.isSilent) events.line(answer)
      }
    },
  }

  const current = (): Entry[] => {
    for (const entry of [...entries]) {
      if (entry.expiresMs !== undefined && entry.expiresMs <= clock.nowMs()) entries.splice(entries.indexOf(entry), 1)
    }
    return entries
  }

  function execute(words: string[], events: ChildEvents): string | undefined {
    const after = (word: string): string | undefined => words[words.indexOf(word) + 1]
    const device = words.includes('dev') ? after('dev') : undefined
    const [address = '', prefix = ''] = (words[2] ?? '').split('/')
    const same = (entry: Entry): boolean => entry.address === address && entry.prefix === Number(prefix)
    switch (`${words[0]} ${words[1]}`) {
      case 'addr replace': {
        if (kernel.refused.has(address)) {
          events.complaint('RTNETLINK answers: Permission denied')
          events.complaint('Command failed -:1')
          return undefined
        }
        const valid = after('valid_lft')
        const expiresMs = valid === 'forever' ? undefined : clock.nowMs() + Number(valid) * 1_000
        const deprecated = after('preferred_lft') === '0'
        const old = current().find(same)
        if (old) Object.assign(old, { expiresMs, deprecated })
        else entries.push({ address, prefix: Number(prefix), device: device ?? '', expiresMs, deprecated })
        return undefined
      }
      case 'addr del': {
        const at = current().findIndex(same)
        if (at >= 0 && !kernel.refused.has(address)) entries.splice(at, 1)
        return undefined
      }
      case 'addr show': {
        const shown = devices.filter(name => device === undefined || name === device)
        return shown.length === 0 ? undefined : JSON.stringify(shown.map(show))
      }
      case 'route show':
        if (words.includes('dev')) return JSON.stringify(kernel.routes.map(route => ({ protocol: 'kernel', ...route })))
        return JSON.stringify(kernel.routes.filter(route => !words.includes('src') || route.prefsrc === after('src')))
      default:
        return undefined
    }
  }

  const show = (name: string) => ({
    ifindex: devices.indexOf(name) + 1,
    ifname: name,
    flags: [...(kernel.up ? ['UP'] : []), ...(kernel.up && kernel.carrier ? ['LOWER_UP'] : [])],
    link_type: name === 'lo' ? 'loopback' : 'ether',
    address: kernel.mac,
    addr_info: current()
      .filter(entry => entry.device === name)
      .map(({ address, prefix, expiresMs, deprecated }) => ({
        family: address.includes(':') ? 'inet6' : 'inet',
        local: address,
        prefixlen: prefix,
        deprecated,
        valid_life_time: expiresMs === undefined ? 4294967295 : Math.floor((expiresMs - clock.nowMs()) / 1_000),
      })),
  })
  return kernel
}
