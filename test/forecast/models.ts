/** Small models for the tests of forecasts. The group is `web`: an address and nginx, which take 0.03 s and 1 s. */
import type { Model, PresentGroup, PresentState } from '../../src/common/model.ts'
import { modelFromText } from '../../src/forecast/modelFromText.ts'

const times = 'keepalive 1\nwarntime 3\ndeadtime 10\nbcast eth0 eth1\n'
const fences = (program: string): string =>
  ['alpha', 'beta'].map((node, at) => `fence ${node} ${program} ip=10.1.0.${at + 1}\n`).join('')

const modelWith = (lines: string): Model =>
  modelFromText({ haCf: `${times}auto_failback off\n${lines}`, haResources: 'alpha name=web 10.0.0.9/24/eth0 nginx\n' })

const ping = 'node alpha beta\nping 10.0.0.1\n'

export const models = {
  pair: modelWith('node alpha beta\n'),
  ping: modelWith(ping),
  failback: modelWith(`${ping}auto_failback on\n`),
  sockets: modelWith(`${ping}${fences('fence_apc_snmp plug=1')}`),
  boards: modelWith(`${ping}${fences('fence_redfish')}failed_stop fence\n`),
  three: modelWith('node alpha beta gamma\n'),
  witness: modelWith('node alpha beta\nwitness gamma\n'),
}

/** A state in which all is well and `web` runs on alpha, with these changes. */
export const presentOf = (cluster: Partial<PresentState>, web: Partial<PresentGroup> = {}): PresentState => ({
  ...{ seenBy: 'alpha', dead: [], shutDown: [], standby: [], silentLinks: [], deadPings: [], brokenFences: [] },
  groups: [
    {
      ...{ name: 'web', owner: 'alpha', byOperator: false, runs: true, halted: false },
      ...{ failedOn: [], blockedOn: [], unreadyOn: [], outdatedOn: [], noCarrierOn: [] },
      ...web,
    },
  ],
  ...cluster,
})
