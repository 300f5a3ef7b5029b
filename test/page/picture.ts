/**
 * The pictures in docs/pictures/. Pixels differ between machines and fonts, so the tests do not compare them. For each picture a
 * file in test/page/pictures/ records the text and the styles that it was made from. A picture is out of date if those change.
 */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { transformSync } from 'esbuild'
import type { Page } from 'playwright-core'
import { expect } from 'vitest'
import { run } from '../hosts/shell.ts'
import { terminalSvg } from './terminalSvg.ts'

/** `npm run suite -- pictures` sets this. Then the tests make the pictures that are out of date again. */
export const redraws = process.env['REDRAW'] === '1'

const hash = (data: string | Buffer): string => createHash('sha256').update(data).digest('hex').slice(0, 16)

/** Replaces what differs between two runs of real daemons: dates, times of day, and durations. */
export const timeless = (text: string): string =>
  text
    .replace(/\b\d{1,2}\s(Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sept?|Oct|Nov|Dec)\b|\d{4}-\d\d-\d\d/g, 'DATE')
    .replace(/\b\d\d:\d\d(:\d\d)?\b/g, 'CLOCK')
    .replace(/\b\d+(\.\d+)?\s(ms|s|min)\b/g, 'TIME')
    .replace(/;\s+heartbeats\s+(have\s+no\s+real-time\s+priority|paused\s.*?TIME)/gs, '') // these depend on the machine
    .replace(/,\s+longest\s+gap\s+TIME/g, '')
    .replace(/ in the last TIME/g, '') // the curves name their length only when they have more than one point

interface Picture {
  readonly file: string
  /** Everything that decides how it looks, apart from its text. */
  readonly styles: string
  readonly text: () => Promise<string>
  readonly draw: () => Promise<string | Buffer>
}

/** Line breaks depend on the widths of numbers, so only the words count. */
const wordsOf = (text: string): string => text.replace(/\s+/g, ' ').trim()

async function expectPicture({ file, styles, text, draw }: Picture): Promise<void> {
  const [path, recordPath] = [`docs/pictures/${file}`, `test/page/pictures/${file}.txt`]
  const record = async (): Promise<string> =>
    `picture ${hash(readFileSync(path))}\nstyles ${hash(styles)}\n\n${(await text()).replace(/\s*\n\s*/g, '\n').trim()}\n`
  // A busy machine can make a daemon show a passing remark, so this waits for the recorded text.
  const compare = async (): Promise<void> =>
    expect
      .poll(async () => wordsOf(await record()), {
        timeout: redraws ? 2000 : 15_000,
        interval: 500,
        message: `${path} is out of date; type: npm run suite -- pictures`,
      })
      .toBe(wordsOf(readFileSync(recordPath, 'utf8')))
  if (!redraws) return compare()
  await compare().catch(async () => {
    writeFileSync(path, await draw())
    writeFileSync(recordPath, await record())
    console.log(`${path} is new; look at it`)
  })
}

/** The style sheets of a view without comments and blanks. */
function stylesOf(view: string): string {
  const own = readdirSync(`src/web/browser/${view}`).filter(name => name.endsWith('.css'))
  const sheets = ['styles.css', ...own.sort().map(name => `${view}/${name}`)]
  const css = sheets.map(name => readFileSync(`src/web/browser/${name}`, 'utf8')).join('\n')
  return transformSync(css, { loader: 'css', minify: true }).code
}

interface PagePicture {
  readonly file: string
  /** The folder of the view in src/web/browser/. */
  readonly view: 'status' | 'whatIf'
  /** The record has the text up to the end of this element, and the picture ends there. */
  readonly until: string
  /** The picture goes on to the end of these elements. The record leaves out their further text, which depends on the load. */
  readonly alsoShows?: string
  readonly normalise?: (text: string) => string
}

export function expectPagePicture(
  page: Page,
  { file, view, until, alsoShows = until, normalise = String }: PagePicture,
): Promise<void> {
  const last = page.locator(until).first()
  const { width } = page.viewportSize()!
  return expectPicture({
    file,
    styles: `${width} ${stylesOf(view)}`,
    text: async () => normalise(await last.evaluate(textUpTo)),
    async draw() {
      const bottoms = await page
        .locator(alsoShows)
        .evaluateAll(all => all.map(element => element.getBoundingClientRect().bottom + scrollY))
      const height = Math.ceil(Math.max(...bottoms)) + 12
      // Twice the pixels, so that the picture is sharp on screens with small pixels.
      const clip = { x: 0, y: 0, width, height, scale: 2 }
      const session = await page.context().newCDPSession(page)
      const { data } = await session.send('Page.captureScreenshot', { clip, captureBeyondViewport: true })
      return execFileSync('pngquant', ['--nofs', '--strip', '48', '-'], { input: Buffer.from(data, 'base64') })
    },
  })
}

/** Runs in the browser. Returns the text of the page from its top to the end of this element, one line for each element. */
function textUpTo(last: Element): string {
  const page = document.getElementById('page')!
  const isAfter = (element: Element): boolean =>
    !last.contains(element) && Boolean(last.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_FOLLOWING)
  return [...page.querySelectorAll('*')]
    .filter(element => !isAfter(element))
    .map(({ childNodes }) => [...childNodes].map(one => (one instanceof Text ? one.data : ' ')).join(''))
    .join('\n')
}

interface TerminalPicture {
  readonly file: string
  /** What the reader sees after the prompt. */
  readonly typed: string
  /** Options of `tandem` that only the test needs, such as its folders. */
  readonly options: string
  readonly normalise?: (text: string) => string
}

/** Runs the built command in a real pseudo-terminal of 100 columns, so that it prints its colours. */
export function expectTerminalPicture({ file, typed, options, normalise = String }: TerminalPicture): Promise<void> {
  const command = `stty cols 100; unset NO_COLOR; TERM=xterm bin/${typed} ${options}; true`
  const output = async (): Promise<string> =>
    `$ ${typed}\n${(await run(['script', '--quiet', '--command', command, '/dev/null'])).replaceAll('\r', '')}`
  return expectPicture({
    file,
    styles: terminalSvg('\u001b[1ma\u001b[2mb\u001b[31mc\u001b[32md\u001b[33me'),
    text: async () => normalise((await output()).replace(/\u001b\[(\d+)m/g, '<$1>')),
    draw: async () => terminalSvg(await output()),
  })
}
