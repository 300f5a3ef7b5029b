/** Text with an optional sign before it. */
import { Icon, type Sign } from '../shared/Icon.tsx'

/** Keeps each number on one line with its unit. */
export const bound = (text: string): string =>
  text.replace(/(\d) (?=(?:s|ms|min|h|d|%|[A-Z][a-z]{2})(?!\w))/g, '$1\u00a0')

export const Text = ({ text, sign }: { readonly text: string; readonly sign?: Sign | undefined }) => (
  <>
    {sign && <Icon sign={sign} />} {bound(text)}
  </>
)

/** A name from the configuration. A long one can break after its colons and slashes. */
export const Name = ({ name }: { readonly name: string }) => (
  <>{name.split(/(?<=::|\w\/)/).flatMap(part => [part, <wbr key={undefined} />])}</>
)

/** Begins the text with a capital letter, unless it begins with a name: only the words of Tandem's own sentences change. */
export const capital = (text: string): string =>
  text.replace(
    /^(?:if|groups|fencing|last|to|the|no|a|an|it|its|repair|make|bring|check|type|then|start|stop|write|compare|waits|this)\b(?!-)/,
    word => word[0]!.toUpperCase() + word.slice(1),
  )
