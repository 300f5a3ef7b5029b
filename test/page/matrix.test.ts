/** Whole tables of failures. They take seconds, which is too long for the unit tests. */
import { readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { matrix } from '../../src/forecast/matrix.ts'
import { type } from '../cli/fake.ts'
import { models } from '../forecast/models.ts'
import { needs } from '../needs.ts'
import { isLong } from '../size.ts'

const examples = readdirSync('etc-examples', { recursive: true, encoding: 'utf8' })
  .filter(path => path.endsWith('ha.cf'))
  .map(path => join('etc-examples', dirname(path)))

test.each(examples)('the matrix of %s fits into 80 columns', needs('long form'), async dir => {
  const { code, out, err } = await type(['tandem', '--run-dir', 'none', 'simulate', '--config-dir', dir, '--matrix'])
  expect({ code, err }).toEqual({ code: 0, err: '' })
  expect(out).toMatch(/loses power.*\d\d single failures/s)
  expect(out.split('\n').filter(line => line.length > 80 || /undefined|NaN/.test(line))).toEqual([])
})

// A standby is found by a few rules (standby.ts). The degraded rows show what the core really does, so both must agree.
test.each(isLong ? (['ping', 'sockets', 'three', 'witness'] as const) : (['ping'] as const))(
  '%s: in each degraded state, the waiting node takes over when the active node loses power',
  name => {
    const rows = matrix(models[name], true)
    const states = rows.filter(({ id }) => rows.some(({ after }) => after?.id === id))
    expect(states.map(({ id }) => id)).toEqual(
      expect.arrayContaining(['off-alpha', 'off-beta', 'cut-eth1', 'break-nginx']),
    )
    for (const { id, answers } of states) {
      const { nodes, standby } = answers[0]!
      const then = rows.find(row => row.id === `${id}+off-${nodes[0]}`)!.answers[0]!
      // If the active node is not heard, it does not count on the other node, although that one may take over.
      if (answers[0]!.advice?.includes('does not hear')) continue
      expect(then.outcome === 'moves' ? then.nodes[0] : undefined, id).toBe(standby)
    }
  },
)
