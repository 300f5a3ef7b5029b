/** Makes text from other nodes, scripts and files safe for terminals, logs and shells. */

/** Control characters, except for the tab, and characters that change the direction of the text. */
const control = /[\u0000-\u0008\u000a-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g

export const printable = (text: string, instead = '?'): string => text.replace(control, instead)

export const isPrintable = (text: string): boolean => printable(text) === text

/** Whether the value of a parameter with this name is a password: true for `password` or `secret_key`, false for `passwd_file`. */
export const isPasswordName = (name: string): boolean =>
  /pass|pasw|pwd|secret|token|communit|api_?key|_kg$/i.test(name) && !/[_-](script|file)$/i.test(name)

/**
 * Replaces keys and passwords by asterisks. A key is any run of 48 or more hexadecimal digits: an operator may have pasted one from
 * authkeys into another file. A password is the value in `password=secret`, but not in `password=@/FILE`;
 * or that of a URL. The hash of the fence lines depends on the result, so it must not change; config/hider.ts hides more.
 */
export const withoutKeys = (text: string): string =>
  text
    .replace(/[0-9a-f]{48,}/gi, key => '*'.repeat(key.length))
    .replace(/\S+/g, withoutLogin)
    .replace(/(?<![\w-])([\w-]+)=(?!@\/)(\S+)/g, (all, name: string, value: string) =>
      isPasswordName(name) ? `${name}=${'*'.repeat(value.length)}` : all,
    )

/**
 * Whether a word has no special meaning in a shell and is not an option. Operators copy commands that Tandem prints, so a word
 * from another node may be part of a command only if it passes this check.
 */
export const isShellSafe = (word: string): boolean => /^[\w/][\w@%+=:,./-]*$/.test(word)

/** Replaces the password of a URL. It reaches to the last `@`, because people write `@` and `/` in it without `%`. */
function withoutLogin(text: string): string {
  const end = text.lastIndexOf('@')
  const user = end < 0 ? null : /:\/\/[^:/[]*:/.exec(text.slice(0, end))
  if (user === null) return text
  const from = user.index + user[0].length
  return text.slice(0, from) + '*'.repeat(end - from) + text.slice(end)
}

/** Turns untrusted text into one printable line: control characters and runs of white space become one space. */
export const clean = (text: string): string =>
  printable(text, ' ')
    .replace(/[\t ]+/g, ' ')
    .trim()

/** Shortens a line. Half a secret would not be recognised and hidden later, so the cut is between words if there are several. */
export const cutBetweenWords = (line: string, most: number): string =>
  line.length <= most ? line : line.slice(0, most + 1).replace(/[ ",][^ ",]*$|.$/, '')
