/**
 * Makes the RPM of an installed package again. rpm has no command for that, and servers have no rpmbuild. But its database keeps
 * the header of the package, and the archive of the files has only one possible form, for which that header has a checksum.
 */
import { createHash } from 'node:crypto'
import { createReadStream, createWriteStream, readlinkSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { Failure } from '../../common/failure.ts'
import { failureOf, type Remote } from '../../remote/remote.ts'

const query = `%{HEADERIMMUTABLE}\n%{DSAHEADER}\n%{RSAHEADER}\n[%{FILEINODES} %{FILEMODES} %{FILEMTIMES} %{FILENAMES}\n]`

/** Writes the file `to`. The package is valid only if no installed file was changed; `rpm -K` checks that. */
export async function packInstalledRpm(host: Remote, name: string, to: string, root = '/'): Promise<void> {
  const result = await host.run(['rpm', '--root', root, '-q', '--qf', query, name])
  if (result.code !== 0) throw new Failure(failureOf(result))
  const [hex = '', dsa = '', rsa = '', ...files] = result.stdout.trimEnd().split('\n')
  const header = Buffer.concat([headerMagic, Buffer.from(hex, 'hex')])
  try {
    const archive = files.flatMap(line => archived(line, root))
    await pipeline(
      bytesOf([lead, signatureOf(header, dsa, rsa), header, ...archive, ...cpioEntry('TRAILER!!!')]),
      createWriteStream(to),
    )
  } catch (error) {
    throw new Failure((error as Error).message)
  }
}

/** Format 3.0, a binary package for Linux, with a signature in the form of a header. rpm reads nothing else in these 96 bytes. */
const lead = Buffer.from(`edabeedb0300${'00'.repeat(70)}00010005${'00'.repeat(16)}`, 'hex')
const headerMagic = Buffer.from('8eade80100000000', 'hex')
const tags = { region: 62, dsa: 267, rsa: 268, sha256: 273 }
const types = { text: 6, bytes: 7 }

function numbers(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length)
  for (const [at, value] of values.entries()) bytes.writeInt32BE(value, 4 * at)
  return bytes
}

const padded = (bytes: Buffer, to: number): Buffer => Buffer.concat([bytes], Math.ceil(bytes.length / to) * to)

/** The checksum of the header, and its OpenPGP signature if it had one. rpm prints `(none)` for a missing one, which gives no bytes. */
function signatureOf(header: Buffer, dsa: string, rsa: string): Buffer {
  const entries = [
    { tag: tags.dsa, type: types.bytes, data: Buffer.from(dsa, 'hex') },
    { tag: tags.rsa, type: types.bytes, data: Buffer.from(rsa, 'hex') },
    { tag: tags.sha256, type: types.text, data: Buffer.from(`${createHash('sha256').update(header).digest('hex')}\0`) },
  ].filter(({ data }) => data.length > 0)
  let size = 0
  const index = entries.map(({ tag, type, data }) => {
    size += data.length
    return numbers(tag, type, size - data.length, type === types.text ? 1 : data.length)
  })
  const count = entries.length + 1
  const region = (offset: number): Buffer => numbers(tags.region, types.bytes, offset, 16)
  const parts = [numbers(count, size + 16), region(size), ...index, ...entries.map(({ data }) => data)]
  return padded(Buffer.concat([headerMagic, ...parts, region(-16 * count)]), 8)
}

/** Bytes, or a file that is read straight into the package. Node.js has 150 MB, and a small server has no room for copies of it. */
type Part = Buffer | { readonly file: string; readonly length: number }

async function* bytesOf(parts: readonly Part[]): AsyncGenerator<Buffer> {
  for (const part of parts) yield* 'file' in part ? createReadStream(part.file) : [part]
}

function archived(line: string, root: string): readonly Part[] {
  const [inode = 0, mode = 0, time = 0] = line.split(' ', 3).map(Number)
  const path = line.slice(line.indexOf('/'))
  const kind = mode & 0o170000
  const file = join(root, path)
  const isPlain = kind !== 0o040000 && kind !== 0o120000
  const content = isPlain
    ? { file, length: statSync(file).size }
    : Buffer.from(kind === 0o040000 ? '' : readlinkSync(file))
  return cpioEntry(`.${path}`, content, inode, mode, time)
}

/** In the "new ASCII" format of cpio(5). The archive stays uncompressed: rpm accepts that where the header announces gzip. */
function cpioEntry(name: string, content: Part = Buffer.alloc(0), inode = 0, mode = 0, time = 0): readonly Part[] {
  const fields = [inode, mode, 0, 0, 1, time, content.length, 0, 0, 0, 0, Buffer.byteLength(name) + 1, 0]
  const head = `070701${fields.map(field => field.toString(16).padStart(8, '0')).join('')}${name}\0`
  return [padded(Buffer.from(head), 4), content, Buffer.alloc(-content.length & 3)]
}
