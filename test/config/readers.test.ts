/** Properties of the readers, from the bytes of the files to the settings, and back in an edit. */

import { fc, test } from '@fast-check/vitest'
import { expect } from 'vitest'
import { checkSettings, readSettings } from '../../src/config/readSettings.ts'
import { renderProblems } from '../../src/config/render.ts'
import { linesOf } from '../../src/config/text.ts'
import { editableText, savedLike } from '../../src/files/editing.ts'
import { decode } from '../../src/system/text.ts'
import { withNode, withoutNode } from '../../src/tools/change/editNodes.ts'
import { runs } from '../size.ts'
import { anyHost, filesOf, goodHaCf, goodKeys, type Texts } from './reading.ts'
import { encodings, lineEnds } from './variants.ts'

const clean = {
  haCf: `# für alle\n${goodHaCf}\nping 10.0.0.1 # router\nalert mail ops@example.com\nrespawn root /bin/app -v\n`,
  haResources: '# größer\nalpha name=web 10.0.0.9/24/eth0 \\\n  app::one::two\nbeta db # Müller\n',
  authKeys: `${goodKeys}2 sha1 0123456789abcdef\n`,
}
const someFile = fc.constantFrom('haCf', 'haResources', 'authKeys')
const someEncoding = fc.constantFrom(...Object.values(encodings))
const check = (texts: Texts) => checkSettings(filesOf({ ...clean, ...texts }), anyHost)

function textIn(bytes: Uint8Array): string {
  const decoded = decode(bytes)
  if ('unreadable' in decoded) throw new Error(decoded.unreadable)
  return decoded.text
}

const someStyle = fc.record({
  encode: someEncoding,
  end: fc.constantFrom(...lineEnds),
  blank: fc.constantFrom(' ', '\t', '   '),
  tail: fc.constantFrom('', ' ', '\t'),
  hasLastEnd: fc.boolean(),
})

test.prop([someFile, someStyle], { numRuns: runs(200) })(
  'encoding, line ends and blanks change nothing',
  (file, style) => {
    const text = (style.hasLastEnd ? clean[file] : clean[file].trimEnd())
      .replaceAll(' ', style.blank)
      .replaceAll('\n', style.tail + style.end)
    const [found, wanted] = [check({ [file]: textIn(style.encode(text)) }), check({})]
    expect(wanted.settings).toBeDefined()
    expect(found.settings).toEqual(wanted.settings)
    expect(found.problems.map(({ code, line }) => [code, line])).toEqual(
      wanted.problems.map(({ code, line }) => [code, line]),
    )
  },
)

test.prop([someFile, fc.iterator(fc.constantFrom(...lineEnds), { minLength: Infinity })], { numRuns: runs(200) })(
  'mixed line ends give the same settings',
  (file, ends) => {
    const { settings } = check({ [file]: clean[file].replace(/\n+/g, () => ends.next().value) })
    expect(settings).toEqual(check({}).settings)
  },
)

const oddCharacters = [...'\u200b\u200e\u2060\u00ad\u001b\0\ufffd“”‘’–—−…：']

test.prop([someFile, fc.nat(), fc.constantFrom(...oddCharacters)], { numRuns: runs(500) })(
  'an odd character anywhere changes nothing, or is named',
  (file, place, character) => {
    const at = place % clean[file].length
    const { settings, problems } = check({ [file]: clean[file].slice(0, at) + character + clean[file].slice(at) })
    // Inside a path or an argument it may be meant, and is named in a warning.
    if (settings && !problems.some(({ code }) => code === 'HA007')) expect(settings).toEqual(check({}).settings)
    else
      expect(problems).toContainEqual(
        expect.objectContaining({ code: 'HA007', line: linesOf(clean[file].slice(0, at)).length }),
      )
  },
)

const someBytes = fc
  .oneof(
    fc.uint8Array({ maxLength: 60 }),
    fc.array(fc.constantFrom(0, 10, 13, 35, 97, 0xa0, 0xbb, 0xbf, 0xc3, 0xed, 0xef, 0xf0, 0xfe, 0xff), {
      maxLength: 30,
    }),
  )
  .map(bytes => Buffer.from(bytes))

test.prop([someFile, someBytes], { numRuns: runs(200) })(
  'any bytes after a file are read; a check accepts only what a start reads alike',
  (file, bytes) => {
    const files = filesOf({ ...clean, [file]: textIn(Buffer.concat([Buffer.from(clean[file]), bytes])) })
    const [checked, started] = [checkSettings(files, anyHost), readSettings(files, anyHost)]
    expect(renderProblems(checked.problems, files, { format: 'text', color: false })).not.toContain('0123456789abcdef')
    if (checked.settings) expect(started).toEqual(checked)
    else if (started.settings) expect(started.problems.some(({ isDoubt }) => isDoubt)).toBe(true)
  },
)

test.prop([someBytes], { numRuns: runs(2_000) })('an edit that changes nothing keeps every byte', bytes => {
  expect(savedLike(bytes, editableText(bytes))).toEqual(bytes)
})

test.prop([someEncoding, fc.constantFrom('\n', '\r\n', '\r')], { numRuns: runs(200) })(
  'an edit keeps encoding and line ends',
  (encode, end) => {
    const saved = (text: string): Buffer => encode(text.replaceAll('\n', end))
    const add = (text: string): string => withNode(text, { name: 'gamma', isWitness: false, fence: undefined }, [])
    const before = saved(clean.haCf)
    const after = savedLike(before, add(editableText(before)))
    expect(after).toEqual(saved(add(clean.haCf)))
    expect(savedLike(after, withoutNode(editableText(after), 'gamma'))).toEqual(before)
  },
)

test.each([
  ['UTF-16LE without a byte order mark', Buffer.from('# a\nnode a b\n', 'utf16le'), /without a byte order mark/],
  ['UTF-16BE without a byte order mark', Buffer.from('node a b\n', 'utf16le').swap16(), /without a byte order mark/],
  ['UTF-32BE', Buffer.from([0, 0, 0xfe, 0xff, 0, 0, 0, 0x61, 0, 0, 0, 0x0a]), /UTF-32/],
  ['UTF-32', Buffer.from('\xff\xfenode'.replace(/\xfe/, '$&\0\0').replace(/[a-z]/g, '$&\0\0\0'), 'latin1'), /UTF-32/],
  [
    'UTF-16 with an appended line',
    Buffer.concat([Buffer.from('\ufeffa\n', 'utf16le'), Buffer.from('abc\n')]),
    /UTF-16/,
  ],
])('%s is refused, with the name of the encoding', (_, bytes, says) => {
  const [why, fix] = [expect.stringMatching(says), expect.stringMatching(/^save it as UTF-8/)]
  const haCf = { name: 'ha.cf', text: undefined, ...decode(bytes) }
  expect(checkSettings({ ...filesOf({}), haCf }, anyHost).problems).toMatchObject([{ code: 'HA002', why, fix }])
})
