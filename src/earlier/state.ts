/** Brings a state.json of an earlier format to the present one. The versions 2, 4 and 5 lack only keys that are optional. */

type Json = Readonly<Record<string, unknown>>

/** Each step leaves a later file as it is. Up to version 5, such a file has the old keys too, and the new ones count. */
export const inPresentFormat = (found: Json): Json => fromVersion3(fromVersion1(found))

/** Four keys were renamed while the version was still 1. */
function fromVersion1({ lastMan, truce, wear, ...state }: Json): Json {
  const hasGroups = isJsonObject(wear) && Array.isArray(wear['groups'])
  const failures = hasGroups ? { ...wear, groups: (wear['groups'] as unknown[]).map(withGivenUp) } : wear
  return { newestData: lastMan, suspension: truce, failures, ...state }
}

function withGivenUp(group: unknown): unknown {
  if (!isJsonObject(group)) return group
  const { worn, ...rest } = group
  return worn === undefined ? rest : { ...rest, givenUp: worn }
}

/** The pledges had another name. */
function fromVersion3({ exempt, ...state }: Json): Json {
  return { promises: exempt, ...state }
}

export const isJsonObject = (value: unknown): value is Json =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
