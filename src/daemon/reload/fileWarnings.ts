/** The warnings about the files in use. One that is caused by this host, such as a missing interface, ends with its cause. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { ConfigFiles } from '../../config/inputs.ts'
import type { Code, ConfigProblem } from '../../config/problem.ts'
import { problemPlace } from '../../files/configuration.ts'
import { nowMs } from '../../system/clock.ts'
import type { readInChild } from './reader.ts'

/** The problems that can end although the text of the files stays the same, and without a reload. */
const ofHost: ReadonlySet<Code> = new Set<Code>([
  ...(['HA003', 'HA009', 'HA011', 'HA012', 'HA141', 'HA173', 'HA178', 'HA192', 'HA194', 'HA195'] as const),
  ...([
    'HA210',
    'HA218',
    'HA222',
    'HA223',
    'HA227',
    'HA311',
    'HA312',
    'HA313',
    'HA411',
    'HA412',
    'HA414',
    'HA418',
  ] as const),
])

/** An operator who types `tandem status` waits at most this long for a check. A later status shows its result. */
const waitMs = 700

export interface FileWarnings {
  list(): readonly ConfigProblem[]
  /** Checks the files again if the last check is older than `ageMs`, and a warning may have ended. */
  refresh(ageMs: number): Promise<void>
}

/** The text of a doubt makes no sense without its line, and `tandem status` shows only the text. */
const withPlace = (problem: ConfigProblem): ConfigProblem =>
  problem.isDoubt ? { ...problem, text: `${problemPlace(problem)}: ${problem.text}` } : problem

/** @param check returns the problems that the same texts have now; undefined: that is not known. */
export function newFileWarnings(
  first: readonly ConfigProblem[],
  check: () => Promise<readonly ConfigProblem[] | undefined>,
): FileWarnings {
  let standing: readonly ConfigProblem[] = first.map(withPlace)
  /** Infinity during a check. */
  let checkedAtMs = nowMs()
  const keyOf = ({ code, line, column }: ConfigProblem): string => `${code} ${line} ${column}`

  async function checkAgain(): Promise<void> {
    checkedAtMs = Number.POSITIVE_INFINITY
    const now = await check()
    checkedAtMs = nowMs()
    if (now === undefined) return
    const keys = new Set(now.map(keyOf))
    standing = standing.filter(one => !ofHost.has(one.code) || keys.has(keyOf(one)))
  }

  return {
    list: () => standing,
    async refresh(ageMs) {
      if (nowMs() - checkedAtMs < ageMs || !standing.some(({ code }) => ofHost.has(code))) return
      await Promise.race([checkAgain(), sleep(waitMs)])
    },
  }
}

/** @param files the texts that have these problems; undefined: the settings are from an older copy. */
export const warningsOf = (
  { read }: { read(isStrict: boolean, texts: ConfigFiles): ReturnType<typeof readInChild> },
  problems: readonly ConfigProblem[],
  files?: ConfigFiles,
): FileWarnings =>
  newFileWarnings(problems, async () => {
    const found = files && (await read(false, files))
    return found && 'problems' in found ? found.problems : undefined
  })
