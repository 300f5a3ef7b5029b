/** The plan of `tandem setup` as the administrator reads it. A long one is shortened to what they must decide on. */
import { basename } from 'node:path'
import { listed } from '../../common/words.ts'
import { wrap } from '../../system/terminal.ts'
import type { Pair } from './networks.ts'
import { sayOnlyHere } from './onlyHere.ts'
import type { Plan } from './plan.ts'
import { hasData } from './record.ts'
import { renderFiles, renderSteps, type Step } from './steps.ts'

const mostLines = 50
const brokenOff = 'If a power cut or a lost connection breaks this command off, type it again. No data are lost.'

const paragraphs = (texts: readonly (string | undefined)[]): string =>
  texts.flatMap(text => (!text ? [] : `${wrap(text, 96).join('\n')}\n\n`)).join('')

const few = (names: readonly string[], most: number): string =>
  listed(names.length > most + 1 ? [...names.slice(0, most), `${names.length - most} more`] : names)

/** @param later the steps after the start of tandemd. */
export function renderPlan([here, there]: Pair, plan: Plan, later: readonly Step[], isVerbose: boolean): string {
  const { files, certificates, aboutTimes, about, aboutFolders, second, onlyHere, outline } = plan
  const steps = [...plan.before, ...plan.stopped, ...later]
  const end = (most: number): string =>
    paragraphs([
      ...aboutFolders,
      sayOnlyHere(onlyHere, here.name, most),
      ...about,
      hasData(outline) ? brokenOff : undefined,
    ])
  const whole = `\n${renderFiles(files)}\n${certificates}${paragraphs([aboutTimes])}${renderSteps(steps)}\n${end(isVerbose ? Number.POSITIVE_INFINITY : 4)}`
  if (isVerbose || whole.split('\n').length <= mostLines) return whole
  const named = (noun: string, names: readonly string[]): string[] =>
    names.length === 0 ? [] : [`the ${noun}${names.length === 1 ? '' : 's'} ${few(names, 6)}`]
  const gets = [
    ...named('package', second.packages),
    ...(second.copied.length === 0 ? [] : [`a copy of ${few(second.copied, 6)}`]),
    ...named('account', second.accounts),
  ]
  const line = renderFiles(files.filter(({ path }) => basename(path) === 'haresources'))
  const notable = renderSteps(steps.filter(({ erases, isNotable }) => erases || isNotable))
  const summary = `${there.name} gets ${[...(there.nodes ? [] : ['Tandem']), ...gets].join('; ') || 'no package and no file'}. What is replaced stays under another name. To see all files and all ${steps.length} steps, add --verbose.`
  return `\n${line}\n${certificates}${paragraphs([summary])}${notable}${notable && '\n'}${paragraphs([aboutTimes])}${end(4)}`
}
