/** Checks and stops the groups on this node with the agents of Tandem, while no tandemd runs. */

import type { Bound } from '../../agents/base/agent.ts'
import type { Host } from '../../agents/base/host.ts'
import type { Advice } from '../../agents/base/results.ts'
import { isProblem, type ResourceProblem } from '../../agents/base/results.ts'
import { bindContext, resolve } from '../../agents/resolve.ts'
import { isScript, statusRemedy } from '../../agents/scripts/scriptStatus.ts'
import { look, withHost } from '../../cli/check/live.ts'
import { usualFolders } from '../../common/folders.ts'
import type { Group, ProbeStatus, Resource } from '../../common/types.ts'
import { hiddenIn, hiderFor } from '../../config/hider.ts'
import type { Settings } from '../../config/settings.ts'
import { filesHere } from '../../system/program.ts'

export interface ResourceReport {
  readonly name: string
  readonly status: ProbeStatus
  readonly findings: readonly Advice[]
  /** Only for a script: how it must answer `status`. */
  readonly remedy?: string
}

export interface GroupReport {
  readonly name: string
  readonly home: string
  readonly resources: readonly ResourceReport[]
}

const agentOf = (resource: Resource, group: Group, settings: Settings): Bound | ResourceProblem =>
  resolve(resource, bindContext(resource, group, settings, usualFolders.configDir), filesHere)

async function checkResource(name: string, agent: Bound | ResourceProblem, host: Host): Promise<ResourceReport> {
  if (isProblem(agent)) return { name, status: 'unknown', findings: [{ level: 'error', text: agent.problem }] }
  return { name, ...(await look(agent, host)), ...(isScript(agent) && { remedy: statusRemedy(agent) }) }
}

export const checkGroups = (settings: Settings): Promise<readonly GroupReport[]> =>
  withHost(usualFolders.runDir, host =>
    Promise.all(
      settings.groups.map(async group => ({
        name: group.name,
        home: group.homes[0]!,
        resources: await Promise.all(
          group.resources.map(resource => checkResource(resource.name, agentOf(resource, group, settings), host)),
        ),
      })),
    ).then(reports => hiddenIn(reports, hiderFor(settings))),
  )

/** Stops those of the groups that might run here, each from its last resource to its first. Returns their names for people. Throws if a stop fails. */
export const stopGroups = (groups: readonly Group[], settings: Settings): Promise<readonly string[]> =>
  withHost(usualFolders.runDir, async host => {
    const hide = hiderFor(settings)
    const stopIfActive = async (group: Group): Promise<readonly string[]> => {
      const agents = group.resources.flatMap(resource => {
        const agent = agentOf(resource, group, settings)
        if (isProblem(agent)) throw new Error(hide(agent.problem))
        return agent
      })
      const seen = await Promise.all(agents.map(agent => agent.monitor(host)))
      if (seen.every(({ status }) => status === 'stopped')) return []
      for (const agent of agents.toReversed()) {
        const outcome = await agent.stop(host)
        if (!outcome.ok) throw new Error(hide(`${agent.resource} does not stop: ${outcome.why}`))
      }
      return [hide(group.name)]
    }
    return (await Promise.all(groups.map(stopIfActive))).flat()
  })
