/** Finds the differences between two nodes that cause trouble when a group moves from one to the other. Does no I/O. */
import type { Advice } from '../../agents/base/results.ts'
import { withFix } from '../../common/advice.ts'
import { isShellSafe } from '../../common/untrustedText.ts'
import { differencesOf } from '../../files/differences.ts'
import type { Facts, Skew } from './facts.ts'
import { missingProgram } from './programFacts.ts'

export function differences(mine: Facts, theirs: Facts, skew: Skew | undefined): readonly Advice[] {
  const pair = { mine, theirs }
  return [
    ...configurations(pair),
    ...accounts(servingFirst(pair)),
    ...links(pair),
    ...packages(servingFirst(pair)),
    ...services(pair),
    ...programs(pair),
    ...keys(pair),
    ...clocks(pair, skew),
  ]
}

/**
 * Builds a shell command for the operator to copy. Its arguments can come from another node and are not trusted: if one of them has
 * characters that are special in a shell, only the name of the command is shown.
 */
function command(parts: TemplateStringsArray, ...values: readonly (string | undefined)[]): string {
  if (values.every((value = '') => isShellSafe(value))) return String.raw(parts, ...values)
  return `${parts[0]?.split(' ')[0]} (the command is not shown: a name in it has special characters)`
}

interface Pair {
  readonly mine: Facts
  readonly theirs: Facts
}

/** The node that serves the data has the right numbers and files, wherever the command is typed. */
const servingFirst = ({ mine, theirs }: Pair): Pair =>
  mine.serves === false && theirs.serves !== false ? { mine: theirs, theirs: mine } : { mine, theirs }

function configurations({ mine, theirs }: Pair): readonly Advice[] {
  const nodes = `${mine.node} and ${theirs.node}`
  const repair = 'copy the correct file to the other node and type there: tandem reload'
  return [
    ...(mine.configDigest === theirs.configDigest
      ? []
      : [
          {
            level: 'error',
            text: `ha.cf differs between ${nodes}, or agents.ini differs in retries, failover_limit or forget_after; ${repair}`,
          } as const,
        ]),
    ...(mine.groupsDigest === theirs.groupsDigest
      ? []
      : [{ level: 'error', text: `haresources differs between ${nodes}; ${repair}` } as const]),
  ]
}

/** Users and groups must have the same numbers on both nodes: a file system stores the numbers of the owners, not the names. */
function accounts({ mine, theirs }: Pair): readonly Advice[] {
  const isCertain =
    mine.serves === true ? theirs.serves !== true : mine.serves === undefined && theirs.serves === undefined
  const ifRight = isCertain ? '' : `only if the data have the numbers of ${mine.node} (ls -ln shows them): `
  const users = compare<Advice>(mine.users, theirs.users, (name, here, there) => {
    const [uid, gid] = here.split(':')
    return {
      level: 'error',
      text: `user ${name} has uid:gid ${here} on ${mine.node} and ${there} on ${theirs.node}, so on ${theirs.node} the files of ${name} on a shared disk belong to another user; ${ifRight}on ${theirs.node} stop the services of ${name}, type "${command`usermod -u ${uid} -g ${gid} ${name}`}", and correct the owner of its local files with chown`,
    }
  })
  const groups = compare<Advice>(mine.groups, theirs.groups, (name, here, there) => ({
    level: 'error',
    text: `group ${name} has gid ${here} on ${mine.node} and ${there} on ${theirs.node}; ${ifRight}type on ${theirs.node}: ${command`groupmod -g ${here} ${name}`}`,
  }))
  const missing = (one: Facts, other: Facts): readonly Advice[] =>
    missingIn(one.users, other.users).map(name => ({
      level: 'warning',
      text: `user ${name} exists on ${one.node} but not on ${other.node}; if a service needs it there, create it with the same uid and gid`,
    }))
  return [...users, ...groups, ...missing(mine, theirs), ...missing(theirs, mine)]
}

/** Compares the symbolic links that point to a shared disk. If a node lacks one, a service that moves there misses its data. */
function links({ mine, theirs }: Pair): readonly Advice[] {
  const missing = (one: Facts, other: Facts): readonly Advice[] =>
    missingIn(one.links, other.links).map(path => ({
      level: 'error',
      text: `${path} is a symbolic link to ${one.links[path]} on ${one.node} but not on ${other.node}; on ${other.node} stop the services that use it, move ${path} away, and type: ${command`ln -s ${one.links[path]} ${path}`}`,
    }))
  const others = compare<Advice>(mine.links, theirs.links, (path, here, there) => ({
    level: 'error',
    text: `${path} is a symbolic link to ${here} on ${mine.node} and to ${there} on ${theirs.node}; make both links the same`,
  }))
  return [...missing(mine, theirs), ...missing(theirs, mine), ...others]
}

function packages({ mine, theirs }: Pair): readonly Advice[] {
  const versions = compare<Advice>(mine.packages, theirs.packages, (name, here, there) => ({
    level: 'warning',
    text: `package ${name} has version ${here} on ${mine.node} and ${there} on ${theirs.node}`,
  }))
  const missing = (one: Facts, other: Facts): readonly Advice[] =>
    missingIn(one.packages, other.packages).map(name => ({
      level: 'warning',
      text: `package ${name} is installed on ${one.node} but not on ${other.node}`,
    }))
  return [...versions, ...missing(mine, theirs), ...missing(theirs, mine)]
}

function services(pair: Pair): readonly Advice[] {
  const of = ({ node, inventory = {} }: Facts) => ({ node, inventory: new Map(Object.entries(inventory)) })
  const told = new Set(packages(servingFirst(pair)).map(({ text }) => text))
  const { mine, theirs } = servingFirst(pair)
  return differencesOf(of(mine), of(theirs))
    .filter(({ text }) => !told.has(text))
    .map(one => ({ level: 'warning', text: withFix(one) }))
}

/** Compares the programs that the running resources of both nodes need. Another version is only a note: it usually works. */
function programs({ mine, theirs }: Pair): readonly Advice[] {
  const uses = { ...theirs.programUses, ...mine.programUses }
  const differing = compare(mine.programs ?? {}, theirs.programs ?? {}, (path, here, there) => ({ path, here, there }))
  const needed = differing.filter(({ path }) => Object.hasOwn(uses, path))
  const missing = needed.flatMap(({ path, here, there }): readonly Advice[] => {
    if (here !== missingProgram && there !== missingProgram) return []
    const [has, lacks] = here === missingProgram ? [theirs.node, mine.node] : [mine.node, theirs.node]
    return [{ level: 'warning', text: `${path} is installed on ${has} but not on ${lacks}; ${uses[path]}` }]
  })
  const others = needed.filter(({ here, there }) => ![here, there].includes(missingProgram)).map(({ path }) => path)
  const text = `${mine.node} and ${theirs.node} have different versions of ${others.join(', ')}`
  return others.length === 0 ? missing : [...missing, { level: 'note', text }]
}

/** Reports ssh keys that differ between the nodes. This is only a note, because many clusters run no service that uses ssh. */
function keys({ mine, theirs }: Pair): readonly Advice[] {
  const hosts = compare(mine.hostKeys, theirs.hostKeys, name => name)
  const users = compare(mine.userKeys, theirs.userKeys, name => name)
  const note = (text: string): Advice => ({ level: 'note', text })
  return [
    ...(hosts.length > 0
      ? [
          note(
            `the ssh host keys differ (${hosts.join(', ')}): ssh clients of a service address get a warning after a move`,
          ),
        ]
      : []),
    ...(users.length > 0
      ? [
          note(
            `the ssh keys of ${users.join(', ')} differ: other hosts might accept ssh logins from only one of the nodes`,
          ),
        ]
      : []),
  ]
}

/**
 * The largest difference between two clocks without a warning. A larger one makes it hard to compare logs, and breaks replication
 * that compares times.
 */
const tolerableMs = 1_000

function clocks({ mine, theirs }: Pair, skew: Skew | undefined): readonly Advice[] {
  if (skew === undefined || Math.abs(skew.apartMs) - skew.uncertainMs < tolerableMs) return []
  const seconds = (Math.abs(skew.apartMs) / 1_000).toFixed(1)
  const direction = skew.apartMs > 0 ? 'ahead of' : 'behind'
  return [
    {
      level: 'warning',
      text: `the clock of ${theirs.node} is ${seconds} s ${direction} the clock of ${mine.node}; to check the time service, type on both nodes: chronyc tracking`,
    },
  ]
}

type Values = Readonly<Record<string, string>>

/** Calls `say` for each name that both nodes have with different values. */
function compare<T>(mine: Values, theirs: Values, say: (name: string, here: string, there: string) => T): readonly T[] {
  return Object.entries(mine).flatMap(([name, here]) => {
    const there = Object.hasOwn(theirs, name) ? theirs[name] : undefined
    return there === undefined || there === here ? [] : [say(name, here, there)]
  })
}

const missingIn = (one: Values, other: Values): readonly string[] =>
  Object.keys(one).filter(name => !Object.hasOwn(other, name))
