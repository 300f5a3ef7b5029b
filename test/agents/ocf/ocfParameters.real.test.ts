/** The parameters of each OCF agent of Debian. The agents are only asked for their description, and get no network. */
import { readdirSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { ocfMetaData } from '../../../src/agents/ocf/metaData.ts'
import { ocfRoot } from '../../../src/agents/ocf/ocf.ts'
import { parameterFaults } from '../../../src/agents/ocf/parameters.ts'
import { agentText } from '../../../src/agents/ocf/text.ts'
import { needs } from '../../needs.ts'

const folder = `${ocfRoot}/resource.d/heartbeat`

describe('the agents of Debian', needs('resource-agents'), () => {
  test('a misspelt and a missing parameter are named, and the described ones pass', { timeout: 300_000 }, () => {
    const types = readdirSync(folder).filter(type => !type.startsWith('.'))
    const undescribed = types.filter(type => {
      const metaData = ocfMetaData(`${folder}/${type}`)
      if (metaData === undefined) return true
      const text = agentText(`${folder}/${type}`)
      const faults = (names: readonly string[]) =>
        parameterFaults(
          { provider: 'heartbeat', type, parameters: Object.fromEntries(names.map(name => [name, 'x'])) },
          metaData,
          text,
        ).map(one => one.text)
      const all = metaData.parameters.map(({ name }) => name)
      expect(faults(all), type).toEqual([])
      expect(faults([...all, `${all[0]}x`]), type).toEqual([expect.stringContaining(`no parameter ${all[0]}x`)])
      for (const { name } of metaData.parameters.filter(({ required }) => required))
        expect(faults(all.filter(one => one !== name)), type).toEqual([
          expect.stringContaining(`needs the parameter ${name}`),
        ])
      return false
    })
    expect(undescribed).toEqual([])
  })
})
