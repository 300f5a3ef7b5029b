/** A status is pasted into tickets, and the web page can be open to a network. So neither shows the passwords of resources. */
import { shellWord } from '../../common/shellWord.ts'
import type { Group } from '../../common/types.ts'
import { withoutPasswords } from '../../common/untrustedText.ts'

/** Hides the passwords wherever a resource or one of its arguments occurs in this answer. The answer must be plain JSON data. */
export function withHiddenPasswords<T>(answer: T, groups: readonly Group[]): T {
  const secret = groups
    .flatMap(({ resources }) => resources.flatMap(({ name, args }) => [name, ...args]))
    .filter(word => withoutPasswords(word) !== word)
    .sort((a, b) => b.length - a.length) // one word can contain another
  if (secret.length === 0) return answer
  const inJson = (text: string): string => JSON.stringify(text).slice(1, -1)
  const inCommands = (text: string, word: string): string =>
    text.replace(
      new RegExp(`(tandem (?:[a-z-]+ )+)${inJson(shellWord(word)).replace(/[^\w]/g, '\\$&')}`, 'g'),
      (_, command: string) => `${command}${inJson(shellWord(withoutPasswords(word)))}`,
    )
  const hide = (text: string, word: string): string =>
    inCommands(text, word).replaceAll(inJson(word), () => inJson(withoutPasswords(word)))
  return JSON.parse(secret.reduce(hide, JSON.stringify(answer)))
}
