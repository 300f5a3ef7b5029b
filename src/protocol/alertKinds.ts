/** The kinds of conditions, the most important first. The subject of a message is about the most important condition in it. */
export const kinds = [
  'twice',
  'down',
  'failing',
  'silent',
  'commits',
  'full',
  'remark',
  'moved',
  'dead',
  'unfit',
  'sick',
  'alone',
  'replication',
  'filling',
  'fence',
  'link',
  'error',
  'suspended',
] as const

export type AlertKind = (typeof kinds)[number]
