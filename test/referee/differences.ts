/** The differences between keepalived and Tandem that the referee accepts. Each counts only if the import has announced it. */
import { type Conditions, names, type Pair } from './pairs.ts'

interface Outcome {
  readonly holders: string
  readonly calls: readonly string[]
}

export interface Step {
  readonly pair: Pair
  readonly before: Conditions
  readonly now: Conditions
  /** Of keepalived, and of Tandem. */
  readonly wanted: Outcome
  readonly found: Outcome
  readonly last: Step | undefined
}

interface Difference {
  /** Words of the import. */
  readonly says: string
  readonly when: (step: Step) => boolean
}

const holding = ({ holders }: Outcome): string[] => holders.split(', ')
const isHeldBy = (step: Step, condition: string): boolean =>
  (step.pair.hasPing ? step.found.holders : connected(step))
    .split(', ')
    .every(holder => names.some(name => name === holder && step.now[name] === condition))
const isNoneWell = ({ now }: Step): boolean => names.every(name => now[name] !== 'well')
const hasWeight = ({ pair }: Step): boolean => pair.check.endsWith('tive weight')
const neverReturns = ({ pair }: Step): boolean => pair.comeback === 'nopreempt' || pair.comeback === 'equal priorities'
const differs = (step: Step | undefined): boolean => step !== undefined && step.wanted.holders !== step.found.holders

const isOff = (condition: string): boolean => condition === 'crashed' || condition === 'shut down'
const isAway = (condition: string): boolean => isOff(condition) || condition === 'unplugged'

/** A node has booted, and the other one has been away since. */
function hasBootedAlone({ before, now, last }: Step): boolean {
  const away = names.find(name => isAway(before[name]) && isAway(now[name]))
  const hasBooted = names.some(name => isOff(before[name]) && !isOff(now[name]))
  return away !== undefined && (hasBooted || (last !== undefined && hasBootedAlone(last)))
}

/** The holders without the nodes that have lost their cable. */
const connected = ({ found, now }: Step): string =>
  holding(found)
    .map(all => names.filter(name => all.includes(name) && now[name] !== 'unplugged').join('+') || 'nobody')
    .join(', ')

const ofHolders: readonly Difference[] = [
  { says: 'a node that loses its cable', when: step => !step.pair.hasPing && connected(step) === step.wanted.holders },
  {
    says: 'keepalived withdraws the address',
    when: step => isNoneWell(step) && holding(step.wanted).every(one => one === 'nobody') && isHeldBy(step, 'sick'),
  },
  {
    says: 'both nodes into /etc/hosts',
    when: step => !step.pair.isUnicast && hasBootedAlone(step) && holding(step.found).includes('nobody'),
  },
  { says: 'also if both nodes fail', when: step => hasWeight(step) && isNoneWell(step) && isHeldBy(step, 'sick') },
  {
    says: 'moves nothing to a node with nopreempt',
    when: step => hasWeight(step) && neverReturns(step) && isHeldBy(step, 'well'),
  },
]

const isAny = (conditions: Conditions, wanted: string): boolean => names.some(name => conditions[name] === wanted)

/** `part`: what may differ in the calls. Several of these can apply to one step. */
const ofCalls: readonly (Difference & { readonly part: RegExp })[] = [
  { says: 'the priority among the arguments is a fixed number', when: () => true, part: /\/\d+/g },
  {
    says: 'also if it was waiting already',
    when: ({ before, now }) => [before, now].some(one => isAny(one, 'sick')),
    part: / backup\S*/gi,
  },
  {
    says: 'nothing is called for FAULT',
    when: ({ now }) => isAny(now, 'unplugged'),
    part: / (fault|backup)\S*/gi,
  },
]

const without = (calls: readonly string[], parts: readonly RegExp[]): string =>
  calls
    .map(line => parts.reduce((rest, part) => rest.replace(part, ''), line))
    .filter(line => !line.endsWith(':'))
    .join()

/** Why the step is right: `same`, or the words that have announced the difference. Undefined: it is wrong. */
export function announced(step: Step, said: string): Record<keyof Outcome, string | undefined> {
  const { wanted, found, last } = step
  const applies = ({ says, when }: Difference) => said.toLowerCase().includes(says.toLowerCase()) && when(step)
  const follows = 'follows from another holder'
  const isInherited = differs(last) && neverReturns(step) && isHeldBy(step, 'well')
  const holders = differs(step) ? (ofHolders.find(applies)?.says ?? (isInherited ? follows : undefined)) : 'same'
  if (wanted.calls.join() === found.calls.join()) return { holders, calls: 'same' }
  const allowed = ofCalls.filter(applies)
  const parts = allowed.map(({ part }) => part)
  if (without(wanted.calls, parts) === without(found.calls, parts))
    return { holders, calls: allowed.map(({ says }) => says).join(', or ') }
  return { holders, calls: differs(step) || differs(last) ? follows : undefined }
}
