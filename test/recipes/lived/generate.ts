/** Draws servers that have lived. A number always gives the same one. */
import { createHash } from 'node:crypto'
import { type Kind, type Trait, traits } from './traits.ts'

/** beta has only Debian, the packages of the service too, or is a copy of alpha. */
export type Second = 'bare' | 'installed' | 'cloned'

export interface Server {
  readonly kind: Kind
  readonly beta: Second
  readonly traits: readonly Trait[]
}

const kinds: readonly Kind[] = [
  'postgresql',
  'mariadb',
  'mariadb on a disk',
  'postgresql',
  'mysql',
  'postgresql',
  'mariadb',
  'mariadb on a disk',
  'postgresql',
  'mysql on a disk',
]

const traitsOf = (kind: Kind, beta: Second): Trait[] =>
  traits.filter(one => one.kinds.includes(kind) && !(one.needsDisk && beta === 'cloned'))

export function serverOf(number: number, kind = kinds[number % kinds.length]!): Server {
  const chance = (about: string): number =>
    createHash('sha256').update(`${number} ${about}`).digest().readUInt32BE() / 2 ** 32
  // No package installs MySQL here.
  const seconds: Second[] = kind.startsWith('mysql') ? ['installed', 'cloned'] : ['bare', 'installed', 'cloned']
  const usual = kind === 'nagios' ? 0.35 : 0.2 // it has fewer traits
  const beta = seconds[Math.floor(chance('beta') * seconds.length)]!
  const drawn = traitsOf(kind, beta).filter(one => chance(one.name) < (one.isRare ? 0.03 : usual))
  const first = (set: string) => drawn.filter(one => one.set === set).sort((a, b) => chance(a.name) - chance(b.name))[0]
  return {
    kind,
    beta,
    traits: drawn.filter(one => one.set === undefined || one === first(one.set)),
  }
}

export function serverWith(kind: Kind, beta: Second, ...names: readonly string[]): Server {
  const chosen = traits.filter(one => one.kinds.includes(kind) && names.includes(one.name))
  if (chosen.length !== names.length) throw new Error(`${kind} lacks one of the traits ${names.join(', ')}`)
  return { kind, beta, traits: chosen }
}

export const sayServer = ({ kind, beta, traits }: Server): string =>
  `${kind}, beta ${beta}: ${traits.map(({ name }) => name).join('; ')}`

/** All usual traits at once. `nth` chooses the one of each set. */
export function fullServer(kind: Kind, beta: Second, nth: number): Server {
  // With `--database`, setup rightly refuses traits that clash.
  const isDumped = kind === 'mariadb' || kind === 'mysql'
  const usual = traitsOf(kind, beta).filter(one => !one.isRare && !(isDumped && one.clashesWith))
  const chosen = (set: string) => {
    const all = usual.filter(one => one.set === set)
    return all[nth % all.length]
  }
  return { kind, beta, traits: usual.filter(one => one.set === undefined || one === chosen(one.set)) }
}
