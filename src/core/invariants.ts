/**
 * What holds for a `Cluster` after each step, whatever the events were. Code may rely on it, which is why the core has so many `!`.
 * The simulator checks the whole list after each step; the daemon does not.
 */

import type { Group } from '../common/types.ts'
import { sameClaim } from '../membership/claims.ts'
import { compareEpochs } from '../resources/epoch.ts'
import { holds } from '../resources/run.ts'
import { claimHere } from './claims.ts'
import type { Cluster, GroupState } from './state.ts'
import { isPair } from './votes.ts'

type Invariant = (c: Cluster) => boolean

const forEachGroup =
  (test: (state: GroupState, group: Group, c: Cluster) => boolean): Invariant =>
  c =>
    c.config.groups.every(group => test(c.groups.get(group.name)!, group, c))

const areDistinct = (values: readonly unknown[]): boolean => new Set(values).size === values.length

export const invariants: Readonly<Record<string, Invariant>> = {
  'each group of haresources has a state, and no other group has': ({ config, groups }) =>
    groups.size === config.groups.length && config.groups.every(({ name }) => groups.has(name)),
  'each other node of ha.cf is a peer with a trace, and no other node is': ({ config, members: { peers, traces } }) =>
    peers.size === config.nodes.length - 1 &&
    config.nodes.every(node => node === config.self || (peers.has(node) && traces.has(node))),
  'the owner of a group, and the node that has decided that, are in ha.cf': forEachGroup(
    ({ assignment: { owner, epoch } }, _, { config: { nodes } }) =>
      nodes.includes(owner) && nodes.includes(epoch.minter),
  ),
  '0 <= up <= live <= the number of resources': forEachGroup(
    ({ run: { up, live } }, { resources }) => up >= 0 && up <= live && live <= resources.length,
  ),
  'a job belongs to its group, and its id is used up': forEachGroup(
    ({ run: { job } }, { name }, c) => job === undefined || (job.group === name && job.id < c.nextJob),
  ),
  'a resource is given up only with a reason': forEachGroup(({ run }) => run.givenUp === undefined || !!run.failed),
  'only a group that may run here has lapsed': forEachGroup(({ lapsed, run }) => !lapsed || holds(run)),
  'a group that runs here in full needs no readiness check': forEachGroup(
    ({ lacksReadinessCheck, run }, { resources }) => !lacksReadinessCheck || run.up < resources.length,
  ),
  'data=none counts only where the line has it': forEachGroup(({ noData }, group) => !noData || !!group.noData),
  'only a node of a pair has the newest data': forEachGroup(({ newest }, _, c) => !newest || isPair(c.config)),
  'the last report has the present claim of each group': forEachGroup((_, group, c) => {
    const told = c.lastReport?.claims.get(group.name)
    return sameClaim({ ...claimHere(c, group), contents: told?.contents }, told)
  }),
  'a pledge is given to a peer': ({ pledges, members }) =>
    [...pledges].every(([node, { is }]) => members.peers.has(node) && is !== 'none'),
  'a reported pledge is given, and on disk': ({ lastReport, pledges, disk }) =>
    (lastReport?.pledgedTo ?? []).every(
      node => pledges.get(node)?.is === 'given' && disk.saved.pledgedTo?.includes(node),
    ),
  'a node that has a pledge is reported dead only after its shutdown': ({ pledges, lastReport, members }) =>
    [...pledges.keys()].every(node => !lastReport?.dead.has(node) || members.peers.get(node)!.left),
  'there are records exactly beside a witness, one for each id': ({ records, config }) =>
    records === undefined ? !config.witness : !!config.witness && areDistinct(records.list.map(({ id }) => id)),
  'no record is newer than its highest ballot, and it names only a node of the pair': ({ records }) =>
    (records?.list ?? []).every(
      ({ ballot, highestBallot, only }) =>
        compareEpochs(ballot, highestBallot) <= 0 && (only === undefined || records!.pair.includes(only)),
    ),
  'a proposal is a ballot of this node': ({ proposals, config }) =>
    [...proposals.values()].every(({ ballot }) => ballot.minter === config.self),
  'reported records are on disk': c => c.lastReport?.records === undefined || c.disk.saved.records?.isWhole === true,
  'there are counters exactly in a pair, at most one for each peer': ({ counters, config }) =>
    counters === undefined ? !isPair(config) : isPair(config) && areDistinct(counters.list.map(({ node }) => node)),
  'a copy has one entry, and an open order only for a valid copy that this node has chosen': ({ copies, config }) =>
    areDistinct(copies.map(({ id }) => id)) &&
    copies.every(({ order, choice, invalid }) => order === undefined || (choice?.minter === config.self && !invalid)),
}
