/** What the run of all suites remembers: the last verdict of each suite, and from that, how an interrupted run goes on. */

/**
 * @typedef {{ commit: string, form: 'long' | 'short', seed: number }} Run
 * @typedef {Run & import('./outcomes.mjs').Count & { seconds: number }} Verdict
 * @typedef {{ run?: Run, verdicts: Record<string, Verdict>, passedOn: Record<string, string> }} Memory
 * `run` is the latest run of all suites. `passedOn` has the last commit on which each suite has passed.
 */

/** @type {Memory} */
export const nothing = { verdicts: {}, passedOn: {} }

/** @type {(verdict: Run | undefined, run: Run) => boolean} */
const belongsTo = (verdict, { commit, form, seed }) =>
  verdict?.commit === commit && verdict.form === form && verdict.seed === seed

/**
 * An unfinished run of this commit goes on with its seed. A suite that has failed in it stays failed: there is no second attempt.
 * @param {Memory} memory
 * @param {string[]} names all suites
 * @param {Run} fresh the run that begins otherwise
 * @returns {{ run: Run, left: string[] }}
 */
export function planOf({ run, verdicts }, names, fresh) {
  const isSame = run !== undefined && belongsTo(run, { ...fresh, seed: run.seed })
  const left = isSame ? names.filter(name => !belongsTo(verdicts[name], run)) : []
  return left.length > 0 ? { run, left } : { run: fresh, left: names }
}

/** @type {(memory: Memory, name: string, verdict: Verdict) => Memory} */
export const withVerdict = (memory, name, verdict) => ({
  ...memory,
  verdicts: { ...memory.verdicts, [name]: verdict },
  passedOn: { ...memory.passedOn, ...(verdict.failed === 0 && verdict.passed > 0 && { [name]: verdict.commit }) },
})

/**
 * @param {Memory} memory
 * @param {string[]} names
 * @returns {string}
 */
export function tableOf({ verdicts, passedOn }, names) {
  const rowOf = name => {
    if (verdicts[name] === undefined) return [name, 'not run']
    const { commit, form, seed, seconds, passed, failed, untested } = verdicts[name]
    const word = failed > 0 ? 'FAILED' : passed > 0 ? 'passed' : 'not tested'
    const last = word === 'passed' ? '' : `last passed on ${passedOn[name] ?? 'no commit'}`
    return [name, word, commit, form, seed, (seconds / 60).toFixed(1), untested.length, last].map(String)
  }
  const rows = [['suite', 'verdict', 'commit', 'form', 'seed', 'minutes', 'skipped'], ...names.map(rowOf)]
  const width = at => Math.max(...rows.map(row => row[at]?.length ?? 0))
  const textOf = row => row.map((cell, at) => cell.padEnd(width(at))).join('  ')
  return rows.map(row => textOf(row).trimEnd()).join('\n')
}
