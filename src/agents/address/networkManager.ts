/**
 * NetworkManager removes all addresses from an interface that has had no carrier for 6 s. If an address appears there afterwards, it
 * leaves the interface to whoever added that address, and never gives the host its own address back.
 */
import { parse } from 'ini'
import type { Interface } from '../../common/hostNetwork.ts'
import { shellWord } from '../../common/shellWord.ts'

type Read = (path: string) => string | undefined

/** Whether NetworkManager is in charge of the interface. It keeps a file for each, also for those that it leaves alone. */
export function isManaged(read: Read, { index }: Pick<Interface, 'index'>): boolean {
  const state = sectionsOf(read(`/run/NetworkManager/devices/${index}`) ?? '')
  return state.get('device')?.get('managed') === 'true'
}

/** Whether the settings, as `NetworkManager --print-config` prints them, keep the addresses of an interface without carrier. */
export function ignoresCarrier(config: string, { device, mac }: Pick<Interface, 'device' | 'mac'>): boolean {
  const names = (spec: string): boolean => {
    const [, kind = 'interface-name', pattern = ''] = /^(?:(interface-name|mac|type):)?[=~]?(.*)$/.exec(spec) ?? []
    if (kind === 'type') return pattern === 'ethernet' && mac !== undefined
    const glob = new RegExp(
      `^${pattern
        .replace(/[^\w*?]/g, '\\$&')
        .replace(/\*/g, '.*')
        .replace(/\?/g, '.')}$`,
    )
    return (mac !== undefined && pattern.toLowerCase() === mac) || glob.test(device)
  }
  const lists = (value: string): boolean => {
    const specs = value.split(/(?<!\\)[,;]/).map(spec => spec.trim())
    const exceptions = specs.filter(spec => spec.startsWith('except:'))
    if (exceptions.some(spec => names(spec.slice('except:'.length)))) return false
    return exceptions.length === specs.length || specs.some(names)
  }
  const sections = sectionsOf(config)
  // The first matching `[device]` section decides, and `[main]` only after these.
  const own = [...sections]
    .filter(([name, keys]) => name.startsWith('device') && lists(keys.get('match-device') ?? '*'))
    .flatMap(([, keys]) => keys.get('ignore-carrier') ?? [])[0]
  if (own !== undefined) return /^(yes|true|on|1)$/i.test(own)
  const main = sections.get('main')?.get('ignore-carrier')
  return main !== undefined && lists(main)
}

/**
 * The keys of each section. For NetworkManager `;`, `#` and quotes are ordinary characters in a value, and so is a dot in the name of
 * a section. They are hidden from `ini`, which would see comments, strings and nested sections.
 */
function sectionsOf(config: string): ReadonlyMap<string, ReadonlyMap<string, string>> {
  const hidden = config.replace(/(?!^#)[%;#."'\\]/gm, sign => `%${sign.charCodeAt(0).toString(16)}`)
  const shown = (text: unknown): string => decodeURIComponent(String(text))
  return new Map(
    Object.entries(parse(hidden))
      .filter(([, keys]) => typeof keys === 'object')
      .map(([name, keys]) => [
        shown(name),
        new Map(Object.entries(keys ?? {}).map(([key, value]) => [shown(key), shown(value)])),
      ]),
  )
}

export const ignoreCarrierText = (device: string): string =>
  `NetworkManager removes all addresses from ${device} when it has no carrier for 6 s, which prolongs each outage of a switch; type: printf '[main]\\nignore-carrier+=%s\\n' ${shellWord(device)} >> /etc/NetworkManager/conf.d/tandem.conf && nmcli general reload conf`
