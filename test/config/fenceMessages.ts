import { fenceMetaData } from '../../src/agents/ocf/metaData.ts'
import type { MetaData } from '../../src/config/inputs.ts'
import { haCfWith, read } from './reading.ts'

export const asked = new Map<string, MetaData | undefined>()

/** The messages about a program with its parameters. */
export function messages(device: string, uid = 0): string[] {
  const { problems, notes } = read(
    { haCf: haCfWith(`fence alpha ${device}`) },
    {
      programAt: path => [{ path, uid, gid: 0, mode: 0o755 }],
      fenceMetaData: path => asked.get(path) ?? asked.set(path, fenceMetaData(path)).get(path),
    },
  )
  return [
    ...problems.filter(({ code }) => /HA17[46]/.test(code)).map(({ level, text, fix }) => `${level}: ${text}; ${fix}`),
    ...notes.filter(({ code }) => code === 'HA176').map(({ text }) => text),
  ]
}
