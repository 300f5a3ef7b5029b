/**
 * Some values of state.json have a second name, which the first release uses. It is read, for an upgrade. It is also written,
 * because that release would start without a word on a file that lacks it, and then run a group on the older data.
 */
type Json = Readonly<Record<string, unknown>>

const names = [
  ['newestData', 'lastMan'],
  ['suspension', 'truce'],
  ['failures', 'wear'],
] as const

export function withPresentNames(found: Json): Json {
  const all: Record<string, unknown> = { ...found }
  for (const [present, first] of names) {
    if (first in found && !(present in found)) all[present] = renameInGroups(found[first], 'worn', 'givenUp')
    delete all[first]
  }
  return all
}

export function withBothNames(state: Json): Json {
  const added = names.map(([present, first]) => [first, renameInGroups(state[present], 'givenUp', 'worn')])
  return { ...state, ...Object.fromEntries(added) }
}

export const isJsonObject = (value: unknown): value is Json =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

function renameInGroups(value: unknown, from: string, to: string): unknown {
  if (!isJsonObject(value) || !Array.isArray(value['groups'])) return value
  const rename = (group: unknown): unknown =>
    isJsonObject(group)
      ? Object.fromEntries(Object.entries(group).map(([key, one]) => [key === from ? to : key, one]))
      : group
  return { ...value, groups: value['groups'].map(rename) }
}
