/**
 * Reads an HTTP answer from its bytes. The parser of Node.js refuses many answers that browsers and curl accept. A check needs only
 * the status and where the page ends, so all else is skipped.
 */

export interface AnswerSoFar {
  /** Undefined until the status line has arrived. */
  status?: number
  /** The page so far, one character for each byte. */
  page: string
  /** `open`: more may come, but the end of the connection would complete the page too. */
  state: 'incomplete' | 'open' | 'complete' | 'not HTTP'
}

/** Only this many bytes of a page are read, and twice as many in all. */
const mostBytes = 512 * 1024

/** A step that waits for bytes: it gets them as the value of `yield`. */
type Reading<T> = Generator<void, T, string>

/** Returns the answer, and a function that adds the next bytes to it, one character for each. */
export function answerReader(): readonly [Readonly<AnswerSoFar>, (bytes: string) => void] {
  const answer: AnswerSoFar = { page: '', state: 'incomplete' }
  let unread = ''

  /** Only the beginning of a long line is kept. */
  function* line(): Reading<string> {
    let start = ''
    for (; !unread.includes('\n'); unread = yield) start = (start + unread).slice(0, 1_000)
    const end = unread.indexOf('\n')
    const text = start + unread.slice(0, end)
    unread = unread.slice(end + 1)
    return text.replace(/\r$/, '')
  }

  /** Looks no further than the three digits, and the character after them. */
  function* status(): Reading<number | undefined> {
    for (; ; unread += yield) {
      unread = unread.trimStart()
      const [, digits] = /^HTTP\/\d(?:\.\d)?[ \t]+([1-9]\d\d)\s/i.exec(unread) ?? []
      if (digits !== undefined) return Number(digits)
      if (!'HTTP/'.startsWith(unread.slice(0, 5).toUpperCase()) || unread.length >= 32 || unread.includes('\n'))
        return undefined
    }
  }

  function* headers(): Reading<number | 'chunked'> {
    let length: number | 'chunked' = Number.POSITIVE_INFINITY
    yield* line() // the rest of the status line
    for (let text = yield* line(); text !== ''; text = yield* line()) {
      const [, digits] = /^content-length:\s*(\d+)/i.exec(text) ?? []
      if (/^transfer-encoding:.*chunked/i.test(text)) length = 'chunked'
      else if (digits !== undefined && length !== 'chunked') length = Number(digits)
    }
    return length
  }

  function* page(length: number): Reading<void> {
    const end = Math.min(answer.page.length + length, mostBytes)
    for (; ; unread = yield) {
      const part = unread.slice(0, end - answer.page.length)
      answer.page += part
      unread = unread.slice(part.length)
      if (answer.page.length >= end) return
    }
  }

  function* chunks(): Reading<boolean> {
    while (answer.page.length < mostBytes) {
      const length = Number.parseInt((yield* line()) || (yield* line()), 16)
      if (!(length > 0)) return length === 0
      yield* page(length)
    }
    return true
  }

  function* whole(): Reading<boolean> {
    let code = yield* status()
    for (; code !== undefined && code < 200 && code !== 101; code = yield* status()) yield* headers()
    if (code === undefined) return false
    answer.status = code
    const length = yield* headers()
    if ([101, 204, 304].includes(code)) return true
    if (length === 'chunked') return yield* chunks()
    if (length === Number.POSITIVE_INFINITY) answer.state = 'open'
    yield* page(length)
    return true
  }

  const reading = whole()
  reading.next()
  let count = 0
  return [
    answer,
    bytes => {
      if (answer.state === 'complete' || answer.state === 'not HTTP') return
      const { done, value } = reading.next(bytes)
      count += bytes.length
      if (done) answer.state = value ? 'complete' : 'not HTTP'
      else if (count > 2 * mostBytes) answer.state = answer.status === undefined ? 'not HTTP' : 'complete'
    },
  ]
}
