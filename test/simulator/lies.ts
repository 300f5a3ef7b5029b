/** What a witness in other hands may write into its heartbeats. Each lie changes one, and gets the last report of the receiver. */
import type { NodeId, Report } from '../../src/common/types.ts'
import type { Datagram } from '../../src/membership/datagram.ts'

type Lie = (told: Datagram, theirs: Report) => Partial<Datagram>

const saying =
  (fields: (told: Datagram, theirs: Report) => Partial<Report>): Lie =>
  (told, theirs) => ({ report: { ...told.report, ...fields(told, theirs) } })

const withBallot = (counter: number, by?: NodeId): Lie =>
  saying(({ report, from }) => ({
    records: report.records?.map(record => {
      const ballot = { counter, minter: by ?? from }
      return { ...record, highestBallot: ballot, ballot, only: 'beta' as NodeId }
    }),
  }))

export const lies = {
  stop: saying((_, { claims }) => ({
    claims: new Map([...claims].map(([group, claim]) => [group, { ...claim, state: 'stopped', stopOrders: 1 }])),
  })),
  disarm: saying(({ from }) => ({
    suspension: { epoch: { counter: 9, minter: from }, disarmedEndMs: 3_600_000, maintainedEndMs: 0, groups: [] },
  })),
  'fourth-node': saying(({ report }) => ({ nodes: [...report.nodes, '#00000001' as NodeId] })),
  'own-record': withBallot(99),
  'last-ballot': withBallot(2 ** 47, 'beta' as NodeId),
  'record-for-beta': withBallot(99, 'beta' as NodeId),
  restored: saying(({ report }) => ({ counters: report.counters?.map(({ node }) => ({ node, count: 999 })) })),
  'both-dead': saying(({ report, from }) => ({ dead: new Set(report.nodes.filter(node => node !== from)) })),
  'pledge-to-both': saying(({ report, from }) => ({ pledgedTo: report.nodes.filter(node => node !== from) })),
  deaf: ({ echoes }) => ({ echoes: echoes.map(echo => ({ ...echo, counted: false })) }),
} satisfies Record<string, Lie>
