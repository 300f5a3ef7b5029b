/** Stands in for bin/lease, as far as the manager sees it. test/integration/agents-renewer.test.ts tests the real one. */
import type { Renewer, RenewerState } from '../../../src/agents/address/renewer.ts'
import type { Clock } from '../../../src/system/clock.ts'
import type { fakeKernel } from './fakeKernel.ts'

const pairs = (words: readonly string[]) =>
  words.flatMap((word, at) => (at % 2 ? [] : [[word, words[at + 1]!] as const]))

export function fakeRenewer(clock: Clock, { entries }: ReturnType<typeof fakeKernel>) {
  const fresh = () => ({
    terms: undefined as Record<string, string> | undefined,
    kept: new Map<string, string>(),
    ended: [] as string[],
    hasOrder: false,
    until: { leased: 0, maintained: 0 },
    endedAtMs: 0,
  })
  const renewer = {
    ...fresh(),
    /** All lines so far. */
    lines: [] as string[],
    /** Replaces parts of each answer. */
    says: {} as Partial<RenewerState>,
    isDown: false,
    restart: (): void => void Object.assign(renewer, fresh()),
    link: { ask, close() {} } satisfies Renewer,
  }
  const endOf = (its: string): number =>
    Math.max(renewer.until.leased, its === 'maintained' ? renewer.until.maintained : 0)
  const entryOf = (name: string) => entries.find(({ address }) => name.startsWith(`${address}@`))

  function end(name: string): void {
    const entry = entryOf(name)
    if (entry) entries.splice(entries.indexOf(entry), 1)
    renewer.kept.delete(name)
    renewer.ended.push(name)
  }

  function work(): void {
    const { gate, lifetime } = renewer.terms ?? {}
    for (const [name, its] of renewer.kept) {
      const [leftMs, entry] = [endOf(its) - clock.nowMs(), entryOf(name)]
      const seconds = Math.min(Number(lifetime), gate === '1' ? Number.POSITIVE_INFINITY : Math.floor(leftMs / 1_000))
      if (leftMs <= 0) {
        renewer.endedAtMs = endOf(its)
        end(name)
      } else if (entry?.deprecated && its !== 'stopping' && seconds >= 1)
        entry.expiresMs = clock.nowMs() + 1_000 * seconds
    }
  }

  function tick(): void {
    if (!renewer.isDown) work()
    clock.after(250, tick)
  }
  clock.after(250, tick)

  async function ask(lines: string): ReturnType<Renewer['ask']> {
    if (renewer.isDown) return { noAnswer: 'tandem-lease has ended' }
    for (const line of lines.trimEnd().split('\n')) {
      renewer.lines.push(line.trimEnd())
      const [order, ...words] = line.trimEnd().split(' ')
      if (order === 'terms') renewer.terms = Object.fromEntries(pairs(words))
      if (order === 'end') words.forEach(end)
      if (order === 'renew' && renewer.terms)
        renewer.until = { leased: Math.max(renewer.until.leased, Number(words[0])), maintained: Number(words[1]) }
      if (order === 'keep' && renewer.terms) {
        renewer.kept = new Map(pairs(words).filter(([name]) => !renewer.ended.includes(name)))
        renewer.hasOrder = true
      }
    }
    work()
    const kept = [...renewer.kept.keys()]
    return {
      hasOrder: renewer.hasOrder,
      untilMs: renewer.until.leased,
      leasedMs: endOf('leased'),
      maintainedMs: endOf('maintained'),
      gateTrouble: 'missing',
      generation: 0,
      isGuarded: false,
      isRenewing: false,
      isRemoving: false,
      ended: renewer.ended.splice(0),
      endedAtMs: renewer.endedAtMs,
      silentAtMs: 0,
      reopenedAtMs: 0,
      silentClasses: [],
      lockedKiB: 0,
      whyUnlocked: '',
      kept,
      maintained: kept.filter(name => renewer.kept.get(name) === 'maintained'),
      ...renewer.says,
    }
  }
  return renewer
}
