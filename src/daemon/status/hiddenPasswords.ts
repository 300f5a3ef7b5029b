/** The web page can be open to a network, so it must not show the passwords in the arguments of resources. */
import { withoutPasswords } from '../../config/untrustedText.ts'
import type { Group } from '../../types.ts'

/** Hides the passwords wherever the name of a resource occurs in this answer. The answer must be plain JSON data. */
export function withHiddenPasswords<T>(answer: T, groups: readonly Group[]): T {
  const secret = groups
    .flatMap(({ resources }) => resources.map(({ name }) => name))
    .filter(name => withoutPasswords(name) !== name)
    .sort((a, b) => b.length - a.length) // one name can contain another
  if (secret.length === 0) return answer
  const inJson = (text: string): string => JSON.stringify(text).slice(1, -1)
  const hide = (text: string, name: string): string =>
    text.replaceAll(inJson(name), () => inJson(withoutPasswords(name)))
  return JSON.parse(secret.reduce(hide, JSON.stringify(answer)))
}
