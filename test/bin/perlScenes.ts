/** Scenes for the modules of a Perl program: a player runs scripts on a fake system, and a judge looks at what it has printed. */
import { spawnSync } from 'node:child_process'
import { test } from 'vitest'

export type Scene<Seen> = readonly [title: string, script: string, judge: (seen: Seen) => void]

/** @param modules the folder of the modules; a mutant has another one. */
export type PlayAll<Seen> = (scripts: readonly string[], modules?: string) => Seen[]

/** A line `.` ends each script, and each part of the output. A warning of Perl is an error. */
export const playerOf =
  <Seen>(player: string, seenIn: (text: string) => Seen): PlayAll<Seen> =>
  (scripts, modules = 'bin/modules') => {
    const input = scripts.map(script => `${script}\n.\n`).join('')
    const options = { input, encoding: 'utf8', maxBuffer: 2 ** 30 } as const
    const { status, stdout, stderr } = spawnSync('perl', ['-I', modules, player], options)
    if (status !== 0 || stderr !== '') throw new Error(`${player} has failed: ${stderr}`)
    return stdout.split(/^\.\n/m).slice(0, -1).map(seenIn)
  }

/** Each line is `MILLISECONDS KIND WHAT`. */
export const eventsIn = (text: string, zeroMs = 0) =>
  [...text.matchAll(/^(\d+) (\w+) (.*)$/gm)].map(([, time, kind, what]) => ({
    atMs: Number(time) - zeroMs,
    kind,
    what,
  }))

export function testScenes<Seen>(scenes: readonly Scene<Seen>[], playAll: PlayAll<Seen>): void {
  const played = playAll(scenes.map(([, script]) => script))
  for (const [at, [title, , judge]] of scenes.entries()) test(title, () => judge(played[at]!))
}
