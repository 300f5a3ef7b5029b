/**
 * Recognises the usual calls of `tandem status` without commander, which takes longer to load than the command takes to run. All
 * other calls, and all mistakes, are left to cli/status/command.ts.
 */
import { defaultRunDir } from '../cli/frame/client.ts'
import type { StatusOptions } from '../cli/status/statusCommand.ts'

export type StatusCall = StatusOptions & { readonly plugin?: boolean }

/** Each sets one option. A call may have one of them, because some exclude each other. */
const forms: ReadonlyMap<string, Partial<StatusCall>> = new Map([
  ['--json', { json: true }],
  ['--plugin', { plugin: true }],
  ['--links', { links: true }],
  ['-l', { links: true }],
])

export function readPlainStatus(args: readonly string[]): StatusCall | undefined {
  let [runDir, color]: [string | undefined, boolean] = [defaultRunDir, true]
  const words: string[] = []
  for (let at = 0; at < args.length; at++) {
    const word = args[at]!
    if (word === '--no-color') color = false
    else if (word === '--run-dir') runDir = args[++at]
    else if (word.startsWith('--run-dir=')) runDir = word.slice('--run-dir='.length)
    else words.push(word)
  }
  const [command, ...rest] = words
  const [form, ...otherForms] = rest.flatMap(word => forms.get(word) ?? [])
  const [group, ...otherWords] = rest.filter(word => !forms.has(word))
  if (command !== 'status' || otherForms.length + otherWords.length > 0) return undefined
  if (runDir === undefined || runDir.startsWith('-') || group?.startsWith('-')) return undefined
  return { runDir, color, group, json: false, links: false, watch: false, ...form }
}
