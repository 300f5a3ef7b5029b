/**
 * The hosts n1, n2 and perhaps n3 as containers of systemd-nspawn: each has its own files, network and systemd. They share the kernel of this
 * machine, so programs start many times faster than in a virtual machine.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { diskFolder } from '../../scripts/debSystem.mjs'
import { inNetwork, newPlace, type Place } from '../hosts/place.ts'
import { childrenOf, rootOf, statOf } from '../hosts/processes.ts'
import { run, signal, until } from '../hosts/shell.ts'
import type { GuestName } from '../lab/lab.ts'
import { type Container, startContainer } from './nspawn.ts'

export type Host = GuestName | 'n3'

export interface Containers {
  /** Has 10.77.0.254 and 10.77.1.254. Host nI has 10.77.K.I on ethK. */
  readonly lan: Place
  /** The network of each host. */
  readonly places: Readonly<Record<Host, Place>>
  /** The hosts see this folder as /share. */
  readonly share: string
  /** The folder with the files that a host has changed. */
  changesOf(host: Host): string
  /** Runs a shell command, and returns its output. Throws if it fails. */
  sh(host: Host, command: string): Promise<string>
  /** The words that run the program after them on this host. */
  enter(host: Host): string[]
  /** Its root folder, as this machine sees it. */
  rootOf(host: Host): string
  /** Its systemd has ended. */
  isOff(host: Host): boolean
  /** A power loss. */
  crash(host: Host): Promise<void>
  boot(host: Host): Promise<void>
  /** The host loses its power and all its files, and boots with those of this tree alone. */
  reinstall(host: Host, tree: string): Promise<void>
  /** Drops everything between the hosts, or ends that. */
  separate(is: boolean): Promise<void>
  close(): Promise<void>
}

const limitMs = 300_000
const networks = [0, 1]
/** With it systemd-nspawn asks to be started again. */
const rebootCode = 133

export interface Extras {
  /** More options of systemd-nspawn. */
  readonly more?: (host: Host) => readonly string[]
  /** Folders whose files lie on top of the tree. */
  readonly layers?: Partial<Record<Host, string>>
  /** A host has booted when this unit is active. The default is `ssh`. */
  readonly lastUnit?: string
}

/** @param tree the files of both hosts; it is not changed. */
export async function openContainers(
  tree: string,
  hostnames: Partial<Record<Host, string>> = { n1: 'n1', n2: 'n2' },
  extras: Extras = {},
): Promise<Containers> {
  const dir = mkdtempSync(join(diskFolder(), 'tandem-containers-'))
  const lan = await newPlace()
  const hosts = Object.keys(hostnames) as Host[]
  const places = {} as Record<Host, Place>
  for (const host of hosts) places[host] = await newPlace()
  const running = new Map<Host, Container>()
  const reinstalled = new Map<Host, string>()
  const ip = (place: Place, lines: readonly string[]): Promise<string> =>
    run(inNetwork(place, ['ip', '-batch', '-']), `${lines.join('\n')}\n`, limitMs)
  const initOf = (host: Host): number | undefined => running.get(host)?.init()

  // A shutdown stops all processes of a host for a moment. nsenter then stops itself, and the shutdown would wait for it for ever.
  const waking = setInterval(() => {
    const isStuck = (pid: number) => statOf(pid)?.name === 'nsenter' && statOf(pid)?.state === 'T'
    for (const pid of childrenOf(process.pid).filter(isStuck)) signal(pid, 'SIGCONT')
  }, 2_000).unref()

  function start(host: Host): Container {
    const container = startContainer({
      tree: reinstalled.get(host) ?? [extras.layers?.[host] ?? [], tree].flat().join(':'),
      dir,
      name: host,
      hostname: hostnames[host],
      netns: places[host].netns,
      more: extras.more?.(host),
    })
    running.set(host, container)
    container.nspawn.on('exit', async code => {
      if (code !== rebootCode) return
      await container.end()
      if (running.get(host) === container) start(host)
    })
    return container
  }

  const containers: Containers = {
    lan,
    places,
    share: join(dir, 'share'),
    changesOf: host => join(dir, host, 'upper'),
    rootOf: host => rootOf(initOf(host)),
    enter: host => [
      ...['env', '-i', 'PATH=/usr/sbin:/usr/bin', 'LC_ALL=C.UTF-8'],
      ...['nsenter', '-t', String(initOf(host)), '-m', '-u', '-i', '-n', '-p', '-r', '-w'],
    ],
    async sh(host, command) {
      const [file, ...words] = containers.enter(host)
      return (await execa(file!, [...words, 'sh', '-c', command], { timeout: limitMs })).stdout.trim()
    },
    async boot(host) {
      const place = places[host]
      await ip(
        lan,
        networks.flatMap(k => [
          `link add ${host}-${k} type veth peer name eth${k} address 02:00:00:77:0${k}:0${host[1]} netns ${place.pid}`,
          `link set ${host}-${k} master br${k} up`,
        ]),
      )
      await ip(
        place,
        networks.flatMap(k => [`addr add 10.77.${k}.${host[1]}/24 dev eth${k}`, `link set eth${k} up`]),
      )
      const container = start(host)
      const { lastUnit = 'ssh' } = extras
      await until(`${lastUnit} on ${host}`, limitMs, () => {
        const { exitCode } = container.nspawn
        if (exitCode !== null) throw new Error(`systemd-nspawn has ended with ${exitCode}`)
        return (
          initOf(host) !== undefined &&
          containers.sh(host, `systemctl is-active ${lastUnit}`).then(Boolean, () => false)
        )
      })
    },
    isOff: host => initOf(host) === undefined,
    async crash(host) {
      const container = running.get(host)
      if (container === undefined) return
      await ip(
        lan,
        networks.map(k => `link del ${host}-${k}`),
      )
      await container.end()
      running.delete(host)
    },
    async reinstall(host, files) {
      await containers.crash(host)
      rmSync(join(dir, host), { recursive: true })
      reinstalled.set(host, files)
      await containers.boot(host)
    },
    async separate(is) {
      const ports = hosts.flatMap(host => networks.map(k => `${host}-${k}`))
      await ip(
        lan,
        ports.map(port => `link set ${port} type bridge_slave isolated ${is ? 'on' : 'off'}`),
      )
    },
    async close() {
      clearInterval(waking)
      for (const host of hosts) await containers.crash(host).catch(error => console.error(String(error)))
      for (const place of [lan, ...Object.values(places)]) await place.close()
      rmSync(dir, { recursive: true, force: true })
    },
  }
  try {
    mkdirSync(containers.share)
    // A fixed hardware address, because a bridge would change it with its ports.
    const bridge = (k: number): string[] => [
      `link add br${k} address 02:00:00:77:0${k}:fe up type bridge`,
      `addr add 10.77.${k}.254/24 dev br${k}`,
    ]
    await ip(lan, networks.flatMap(bridge))
    await Promise.all(hosts.map(containers.boot))
    return containers
  } catch (error) {
    await containers.close()
    throw error
  }
}
