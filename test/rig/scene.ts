import { inject, onTestFinished } from 'vitest'
import { needs } from '../needs.ts'
import { forRecipes } from '../recipes/debian.ts'
import { report } from '../recipes/site.ts'
import { openContainerHosts } from './hosts/container.ts'
import { allPackages } from './services/all.ts'

export const forScenes = { ...needs(...forRecipes), timeout: 1_800_000 }

/** They last as long as the test, and show their state if it fails. */
export async function openHosts() {
  const hosts = await openContainerHosts(inject('deb'), allPackages)
  onTestFinished(async ({ task }) => {
    const look = 'tandem status; journalctl -b -n 40 -o short-precise | grep -v sshd | cut -c8-240'
    for (const host of task.result?.state === 'fail' ? [hosts.alpha, hosts.beta] : [])
      report(`--- ${host.name}\n${await host.type(look).then(({ output }) => output, String)}`)
    await hosts.close()
  }, 300_000)
  return hosts
}
