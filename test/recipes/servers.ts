/** The servers alpha and beta of the manual as containers, and a reader who types a page on them. */
import { copyFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { inject } from 'vitest'
import type { Page } from '../docs/page.ts'
import { type PromptAnswers, pageAtTerminal } from '../docs/terminal.ts'
import { guests } from '../lab/lab.ts'
import { type Containers, type Extras, type Host, openContainers } from './containers.ts'
import { debianWith } from './debian.ts'

export const hostnames = { n1: 'alpha', n2: 'beta' }

/** /etc/hosts names only the hosts that exist, because `tandem migrate` finds the other node there. */
const prepare = (names: readonly string[]): string => `set -e
sed -i '/^127.0.1.1/d' /etc/hosts
${names.map((name, at) => `echo 10.77.0.${at + 1} ${name} >>/etc/hosts`).join('\n')}
sed -i 's/^n1,n2/${names.join()}/' /root/.ssh/known_hosts
ip route add default via 10.77.0.254`

/** They know each other and have a router. The package of Tandem lies in /share, and is not installed. */
export async function openServers(
  packages: readonly string[],
  cached: readonly string[] = [],
  hasThird = false,
  extras: Extras = {},
): Promise<Containers> {
  const names = hasThird ? { ...hostnames, n3: 'gamma' } : hostnames
  const containers = await openContainers(debianWith(packages, cached), names, extras)
  try {
    copyFileSync(inject('deb'), join(containers.share, basename(inject('deb'))))
    for (const host of Object.keys(names)) await containers.sh(host as Host, prepare(Object.values(names)))
    return containers
  } catch (error) {
    await containers.close()
    throw error
  }
}

const answers: PromptAnswers = [
  [/^Copy \S+ to beta \[yes\]/, ''],
  [/\[y\/n\] $/i, 'y'],
  [/^(Services \[none\]|Health check \[http|Ping node \[10\.77\.0\.254\]|Power switch of alpha \[none\])/, ''],
]

export function pageOn(containers: Containers, path: string, sections?: readonly string[]): Page {
  const guestOf = (host: string) => guests.find(guest => hostnames[guest] === host)!
  return pageAtTerminal(
    path,
    host => [...containers.enter(guestOf(host)), 'env', '--chdir=/share'],
    answers,
    sections && { sections },
  )
}
