/** Tandem with the files that `tandem setup` writes for each case. The client's host is the ping node. */
import { writeFileSync } from 'node:fs'
import { textsFor, type Wishes } from '../../src/tools/setup/texts.ts'
import { timesOf } from '../../src/tools/setup/times.ts'
import { daemonsAmong } from '../../test/hosts/daemons.ts'
import type { Host } from '../../test/hosts/host.ts'
import { history, tandem, writeFiles } from '../../test/hosts/product.ts'
import { clientAddress } from '../../test/hosts/testbed.ts'
import { pendingWork } from '../clusterSpec.ts'
import { address, type Contender, startWebServer, toInstall } from './contender.ts'

export type Choices = Pick<Wishes, 'resources' | 'check' | 'pace'>

const addressWord = `${address}/24/eth0`
const probes = { ping: 'iputils-ping', arping: 'iputils-arping' }
const tcp = 'tcp://127.0.0.1:80'
const signals = { kill: 'SIGKILL', restart: 'SIGUSR2', reload: 'SIGHUP', stop: 'SIGTERM' } as const

/** The web server runs on both hosts, and only the address moves. */
export const withCheck = (pace: Choices['pace']): Choices => ({
  resources: [addressWord, 'healthy::web'],
  check: { resource: 'healthy::web', text: tcp },
  pace,
})

const withService: Choices = { resources: [addressWord, 'demo-web'], pace: 'withoutData' }
export const withCheckedService: Choices = { ...withService, check: { resource: 'demo-web', text: tcp } }

/** Tandem starts the web server itself. */
export const hasService = ({ resources }: Choices): boolean => resources.includes('demo-web')

/** The example brings the key, and the script demo-web. */
export function writeSetupFiles(root: string, host: Host, all: readonly Host[], choices: Choices): void {
  const { haCf, haResources, agentsIni } = textsFor({
    ...choices,
    nodes: all.map(({ name }) => name),
    links: [
      all.map(one => ({ device: 'eth0', address: one.address })),
      all.map(one => ({ device: 'eth1', address: one.address.replace('10.77.', '10.78.') })),
    ],
    ping: clientAddress,
    group: 'web',
  })
  writeFiles(host, `${root}/etc-examples/demo`, { haCf, haresources: haResources })
  if (agentsIni !== undefined) writeFileSync(`${host.dir}/ha.d/agents.ini`, agentsIni)
}

/** @param programs the source tree whose built programs run. @param prefix a command that starts tandemd. */
export function tandemWith(
  root: string,
  name: string,
  choices: Choices,
  programs = root,
  prefix: readonly string[] = [],
): Contender {
  const packages = { ...probes, ...(choices.pace === 'addresses' && { nft: 'nftables' }) }
  // systemd passes on no variable of a shell, and with this one Node.js reads all certificates before it starts.
  const product = tandem(programs, [...prefix, 'env', '-u', 'NODE_EXTRA_CA_CERTS'])
  const { keepaliveMs, deadtimeMs } = timesOf[choices.pace]
  return {
    name,
    log: 'tandemd.log',
    obstacle: () => toInstall(packages),
    settings: async () =>
      `the files of tandem setup, with a ping node and a direct cable: keepalive ${keepaliveMs}ms, deadtime ${deadtimeMs / 1000}`,
    async start(host, all) {
      writeSetupFiles(root, host, all, choices)
      if (!hasService(choices)) await startWebServer(root, host)
      product.start(host)
    },
    release: product.release,
    daemons(processes) {
      const [main] = daemonsAmong(processes, 'tandemd')
      return { main, deciding: main, all: daemonsAmong(processes, 'tandemd', 'tandem-beat', 'tandem-lease') }
    },
    async order(host, order) {
      const pid = product.manager(host)
      if (pid === undefined) throw new Error(`tandemd does not run on ${host.name}`)
      if (order === 'stop') product.release(host)
      process.kill(pid, signals[order])
    },
    lastReload: async host => JSON.stringify((await history(host, ['reloaded'])).at(-1)),
    moveTo: product.takeover,
    async pending(all) {
      for (const host of all) {
        const status = await product.status(host)
        const work = pendingWork(status, all.length)
        if (work !== undefined) return `${host.name}: ${work}`
      }
      return undefined
    },
  }
}

export const tandemWithCheck = (root: string): Contender =>
  tandemWith(root, 'Tandem with a check', withCheck('addresses'))

export const tandemWithService = (root: string): Contender => tandemWith(root, 'Tandem with a service', withService)

export const tandemAtDefaults = (root: string): Contender =>
  tandemWith(root, 'Tandem, defaults', { ...withService, pace: 'steady' })
