/**
 * Translates between the names in the code and the names in the lines on beat.sock. A name in a line never changes: during an
 * upgrade, the process at the other end is of another release. To rename a field in the code, add a row here.
 *
 * The translation works on the text, so it copies no objects. A row applies to each key of that name, at any depth. It cannot
 * touch a value, because JSON escapes the quotes inside a string.
 */

/** The name in the code, and the name in the lines. */
const fields = {
  activeAtMs: 'turnMs',
  pledgedTo: 'exempt',
  hiddenPledge: 'hiddenPromise',
  reliesOnPledge: 'reliesOnPromise',
  highestBallot: 'promised',
  isInSync: 'isInStep',
  noSuccessor: 'noHeir',
  mayBatch: 'calm',
  skipUntilMs: 'restUntilMs',
  peerRequest: 'aside',
  readsPeerRequests: 'readsAsides',
  sick: 'unhealthy',
  undecided: 'wavering',
  unableToServe: 'mute',
  dirty: 'marked',
  dirtySaved: 'markSaved',
  asksDirtyFlag: 'asksMark',
  lacksReadinessCheck: 'unchecked',
  stopOrders: 'halts',
}
/** The same for the `type` of a line. */
const types = { readMark: 'turn' }

const rows = [
  ...Object.entries(fields).map(names => names.map(name => `"${name}":`)),
  ...Object.entries(types).map(names => names.map(name => `"type":"${name}"`)),
]

function translation(from: number, to: number): (text: string) => string {
  const table = new Map(rows.map(row => [row[from]!, row[to]!]))
  const pattern = new RegExp([...table.keys()].join('|'), 'g')
  return text => text.replace(pattern, found => table.get(found)!)
}

const toWireNames = translation(0, 1)
const toCodeNames = translation(1, 0)

/** The text to send, with its newline. */
export const formatLine = (line: object): string => `${toWireNames(JSON.stringify(line))}\n`
/** Throws if the text is not JSON. */
export const parseLine = (text: string): unknown => JSON.parse(toCodeNames(text))
