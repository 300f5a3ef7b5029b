/**
 * Creates an imaginary next version while bundling, for tests of an upgrade. It has a new protocol with one more byte in each
 * heartbeat, and a new format on disk with one more field, which this version cannot read. The source files stay the same.
 */
import { mutation } from './mutate.mjs'

/** The version of the state on disk, in this version of Tandem and in the imaginary one. */
export const stateFormat = { now: 6, next: 7 }

/** Likewise, the newest version of the heartbeats. */
export const wireFormat = { now: 3, next: 4 }

const changes = [
  {
    file: 'src/membership/datagram.ts',
    replacements: [
      [
        `wire = { oldest: oldestVersion, newest: ${wireFormat.now} }`,
        `wire = { oldest: ${wireFormat.now}, newest: ${wireFormat.next}, written: ${wireFormat.now} }`,
      ],
    ],
  },
  // It is made for a pair, and writes the newest version that the other node reads.
  { file: 'src/membership/sending.ts', replacements: [['version: wire.newest', 'version: wire.written']] },
  {
    file: 'src/membership/reception.ts',
    replacements: [
      ['type Echo }', 'type Echo, wire }'],
      [
        '  const peer = step.state.peers[index]\n',
        '  const peer = step.state.peers[index]\n  if (peer) wire.written = Math.min(told.reads, wire.newest)\n',
      ],
    ],
  },
  {
    file: 'src/membership/packet.ts',
    replacements: [
      [
        '  writeUint(to, 1, book.nodes.length)\n',
        `  if (datagram.version > ${wireFormat.now}) writeUint(to, 1, 77)\n  writeUint(to, 1, book.nodes.length)\n`,
      ],
      [
        '  const nodes = readNodeList(from, book)\n',
        `  if (version > ${wireFormat.now} && readByte(from) !== 77) from.fault ??= 'malformed'\n  const nodes = readNodeList(from, book)\n`,
      ],
    ],
  },
  {
    file: 'src/daemon/state/stateFile.ts',
    replacements: [
      [
        `const format = { version: ${stateFormat.now}, readableBy: 5 }`,
        `const format = { version: ${stateFormat.next}, readableBy: ${stateFormat.next} }`,
      ],
    ],
  },
  {
    file: 'src/daemon/state/savedState.ts',
    replacements: [
      [
        '  standby: v.boolean(),\n',
        "  standby: v.boolean(),\n  writtenBy: v.optional(v.string(), 'the version before'),\n",
      ],
    ],
  },
]

/** Returns the same text for other files, and if one of the texts to replace is missing. */
const apply =
  ({ file, replacements }) =>
  (source, path) =>
    path.endsWith(file) && replacements.every(([before]) => source.includes(before))
      ? replacements.reduce((text, [before, after]) => text.replace(before, () => after), source)
      : source

/** Plugins for esbuild. After the build, `missed` returns the files that have not been changed. */
export function nextVersion(root) {
  const all = changes.map(change => ({ ...mutation(root, apply(change)), file: change.file }))
  return {
    plugins: all.map(({ plugin }, index) => ({ ...plugin, name: `next-${index}` })),
    missed: () => all.filter(({ isApplied }) => !isApplied()).map(({ file }) => file),
  }
}
