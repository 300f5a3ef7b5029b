/** The paths that the units, processes and settings of an application mention, and who has chosen each. */
import { type Compared, isOfHost } from '../../common/serviceFiles.ts'
import { isPrintable } from '../../common/untrustedText.ts'
import { type Folder, isWithin, ofSystem, outermost } from './folders.ts'
import type { Machine } from './machine.ts'
import { isObeyed, networkTypes, type Paths, surveyPaths } from './needs.ts'
import type { Belongings } from './packageGraph.ts'
import { isOfRecipe } from './recipes.ts'
import { shell } from './shell.ts'
import { patient, printedLines, valuesOf } from './steps.ts'
import { joinSurveys, type Survey } from './survey.ts'

export interface Scope extends Compared {
  /** Without `.service`. */
  readonly units: readonly string[]
  /** The folders that come with the group: those on its disks, and the kept ones. */
  readonly moving: readonly string[]
}

/** A path, and whether root has chosen it. */
export interface Mention {
  readonly path: string
  readonly byRoot: boolean
  /** code: a program, or a folder that is served. state: the service may write there. */
  readonly as?: 'code' | 'state'
}

/** Each host has its own, or can do without. */
const fleeting =
  /^\/(dev|proc|sys|run|tmp|boot|root|var\/(run|lock|tmp|log|cache|backups|lib\/(apt|dnf|dpkg|rpm|systemd|tandem|sss|ucf|misc|nfs|php|nginx|apache2|httpd|haproxy)))(\/|$)/
const containers = /^\/(srv|opt|mnt|media|var\/(opt|local)|usr\/local(\/(s?bin|lib|share|etc|libexec))?)$/
/** The folder of one application, or of one account. */
const topFolder =
  /^\/(var\/(lib(\/private)?|spool|www|opt|local)|home\/[^/]+|usr\/local\/(lib|share|etc|libexec|s?bin)|usr\/(local|lib|share|s?bin)|[^/]+)\/[^/]+/
/** A program renews the certificates in these folders. */
export const renewed = ['/etc/letsencrypt', '/var/lib/dehydrated']

/** A package may give its account a folder of root through the group of that name, as BIND does. */
const accountOf = ({ owner, group, mode }: Folder): string =>
  owner === 'root' && (Number.parseInt(mode, 8) & 0o020) !== 0 ? group : owner

export interface Candidate {
  readonly path: string
  /** Its owner, if only an account has named it. */
  readonly account?: string | undefined
  readonly as?: Mention['as']
}

/** The paths that have been mentioned so far, and what lies there. */
export class Places {
  private readonly found: (Mention & { readonly real: string; readonly paths: Paths })[] = []
  private readonly read = new Set<string>()
  /** Logs, caches and sockets. No other host needs what is in them, but it needs their folders. */
  readonly fleeting: Mention[] = []
  private readonly machine: Machine
  private readonly scope: Scope

  constructor(machine: Machine, scope: Scope) {
    this.machine = machine
    this.scope = scope
  }

  async add(mentions: readonly Mention[], only?: 'files'): Promise<void> {
    const isNew = (one: Mention): boolean =>
      isPrintable(one.path) &&
      !fleeting.test(one.path) &&
      !this.found.some(({ path, byRoot, as }) => path === one.path && (byRoot || !one.byRoot) && (as || !one.as))
    this.fleeting.push(...mentions.filter(({ path }) => isPrintable(path) && /^\/(run|var\/(log|cache))\/./.test(path)))
    const fresh = mentions.filter(isNew)
    const named = fresh.map(({ path }) => path)
    const ofRoot = fresh.filter(({ byRoot }) => byRoot).map(({ path }) => path)
    const paths = await surveyPaths(this.machine, joinSurveys([{ named, ofRoot }]), [])
    for (const one of fresh) {
      const real = paths.real(one.path)
      const exists = [...paths.files, ...(only ? [] : paths.folders)].some(({ path }) => path === real)
      if (exists && !fleeting.test(real))
        this.found.push({ ...one, byRoot: one.byRoot && paths.isOfRoot(real), real, paths })
    }
  }

  /** Adds what the text of these files and folders names. */
  async follow(depth: number, paths: readonly string[], only?: 'files'): Promise<void> {
    const unread = [...new Set(paths)].filter(path => !this.read.has(path))
    if (unread.length === 0) return
    for (const path of unread) this.read.add(path)
    const lines = await printedLines(this.machine.remote, shell('named-in'), [`${depth}`, ...unread], patient)
    const mentions = ['root', 'service'].flatMap(key =>
      valuesOf(lines, key).map(path => ({ path, byRoot: key === 'root' })),
    )
    await this.add(
      mentions.filter(({ path }) => !isOfHost(path) && !isOfRecipe(path)),
      only,
    )
  }

  private fileOf({ real, paths }: (typeof this.found)[number]) {
    return paths.files.find(({ path }) => path === real)
  }

  files(): string[] {
    return this.found.filter(one => one.byRoot && this.fileOf(one)).map(({ real }) => real)
  }

  /** The text that no package has brought: own units, settings, programs and sites. */
  texts(belongings: Belongings): string[] {
    const own = this.found.filter(one => one.byRoot && this.fileOf(one)?.from === undefined)
    return own.flatMap(one => {
      if (one.real.startsWith('/etc/'))
        return renewed.some(path => isWithin(one.real, path))
          ? []
          : (belongings.settingOf(one.real) ?? (this.fileOf(one) ? one.real : []))
      const folder = one.as === 'code' || this.fileOf(one) ? topFolder.exec(one.real)?.[0] : undefined
      return folder === undefined || one.as === 'state' || /^\/usr\/(?!local\/)/.test(folder) ? [] : [folder, one.real]
    })
  }

  /** The single files whose packages, folders and rights `needs.ts` looks after. */
  named(belongings: Belongings): Mention[] {
    return this.found.filter(one => {
      const file = this.fileOf(one)
      if (file === undefined || isOfHost(one.real) || belongings.isForeign(file.from ?? '')) return false
      return one.real.startsWith('/etc/')
        ? belongings.settingOf(one.real) !== undefined
        : file.from !== undefined && one.byRoot
    })
  }

  settings(belongings: Belongings): string[] {
    return this.found.flatMap(one => {
      const { real, path, byRoot } = one
      const file = this.fileOf(one)
      if (!byRoot || renewed.some(folder => isWithin(real, folder))) return []
      if (/^\/etc\/systemd\/system\/./.test(real)) return real
      if (real.startsWith('/etc/')) {
        const isAdded = this.scope.added.includes(path) && !isOfHost(real)
        const setting = belongings.settingOf(real)
        // Postfix reads its tables from the files that postmap makes of them.
        const tables = setting === real && file ? [`${real}.db`].filter(() => real.endsWith('/aliases')) : []
        return isAdded ? real : setting === undefined ? [] : [setting, ...tables]
      }
      const isAlone = topFolder.exec(real)?.[0] === real && !/^\/var\/(?!www\/)/.test(real)
      return file !== undefined && file.from === undefined && isAlone && one.as !== 'state' && !isObeyed(real)
        ? real
        : []
    })
  }

  /** The folders outside /etc and the packages. One that an account has chosen counts only if it is that account's own. */
  folders(web: Survey): Candidate[] {
    const found = this.found.flatMap((one): Candidate | [] => {
      const { real, paths, byRoot } = one
      const certificates = renewed.find(folder => isWithin(real, folder))
      if (certificates !== undefined) return byRoot ? { path: certificates, as: 'code' } : []
      const file = this.fileOf(one)
      if (/^\/(etc|usr(?!\/local\/))\//.test(real) || file?.from !== undefined) return []
      const top = topFolder.exec(real)?.[0] ?? real
      const isWidened = file !== undefined || web.sites.includes(one.path) || /^\/var\/(lib|spool)\//.test(real)
      const ofAccount = paths.folders.find(one => accountOf(one) !== 'root' && isWithin(real, one.path))?.path
      const path = byRoot ? (isWidened ? top : real) : ofAccount
      const folder = paths.folders.find(other => other.path === path)
      if (path === undefined || folder === undefined || networkTypes.test(folder.type)) return []
      if (
        ofSystem.test(path) ||
        containers.test(path) ||
        (path === '/var/www' && one.as === undefined) ||
        isObeyed(`${path}/`)
      )
        return []
      if (!byRoot)
        return path.startsWith('/home/') && path.split('/').length === 3
          ? []
          : { path, as: 'state', account: accountOf(folder) }
      const isProgram = file !== undefined && /^\/(opt|usr\/local)\//.test(real)
      return { path, as: one.as ?? (isProgram ? 'code' : undefined) }
    })
    const { moving, leftOut } = this.scope
    return outermost(found.map(({ path }) => path))
      .filter(path => ![...moving, ...leftOut].some(folder => isWithin(path, folder)))
      .map(path => {
        const kinds = found.filter(one => isWithin(one.path, path)).map(({ as }) => as)
        const same = found.filter(one => one.path === path)
        const account = same.every(one => one.account) ? same[0]!.account : undefined
        return { path, account, as: kinds.includes('state') ? 'state' : kinds.find(Boolean) }
      })
  }

  /** The sites that a file of an account names. */
  chosenSites({ sites, ofRoot }: Survey): string[] {
    const behindLinks = this.found.filter(({ path, byRoot }) => sites.includes(path) && !byRoot).map(({ path }) => path)
    return [...sites.filter(path => !ofRoot.includes(path)), ...behindLinks].filter(
      path => !this.scope.added.includes(path),
    )
  }
}
