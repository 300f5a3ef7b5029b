/** The ways in which editors save a text. */

const utf16le = (text: string): Buffer => Buffer.from(text, 'utf16le')

export const encodings: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8': text => Buffer.from(text),
  'UTF-8 with a byte order mark': text => Buffer.from(`\ufeff${text}`),
  'UTF-16LE with a byte order mark': text => utf16le(`\ufeff${text}`),
  'UTF-16BE with a byte order mark': text => utf16le(`\ufeff${text}`).swap16(),
  'Latin-1': text => Buffer.from(text, 'latin1'),
}

export const lineEnds = ['\n', '\r\n', '\r', '\r\r\n'] as const
