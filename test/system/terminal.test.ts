import { expect, test } from 'vitest'
import { createColors, safeForTerminal } from '../../src/system/terminal.ts'

const { bold, dim, red, green, yellow } = createColors(true)

test.each([
  `${bold('a')} ${dim('b')} ${red('c')}\n${green('d')}\t${yellow('e')}\n`,
  '\u001b[H\u001b[Ja page begun anew\n',
  '\r\u001b[K',
  '{"name":"Ünïcode ✓"}\n',
])('keeps the control sequences of our commands: %j', text => expect(safeForTerminal(text)).toBe(text))

test.each([
  ['a window title', 'a\u001b]0;owned\u0007b', 'a?]0;owned?b'],
  ['a page cleared amid a text', 'a\u001b[H\u001b[Jb', 'a?[H?[Jb'],
  ['a line begun anew amid a text', 'rm -rf /\r\u001b[Kls', 'rm -rf /??[Kls'],
  ['hidden text', '\u001b[8mhidden', '?[8mhidden'],
  ['the one-byte forms', '\u009b2J', '?2J'],
  ['another order of reading', 'a\u202eb', 'a?b'],
])('replaces %s', (_what, text, shown) => expect(safeForTerminal(text)).toBe(shown))
