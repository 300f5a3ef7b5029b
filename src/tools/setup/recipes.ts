/** What is special about a service whose data move to a replicated disk. A service without a recipe needs only `--mount`. */
import { allInOrder } from '../../common/failure.ts'
import type { Installer } from '../../common/packages.ts'
import { unitsOf } from '../../common/serviceFiles.ts'
import type { Machine } from './machine.ts'
import { surveyMariadb } from './mariadb.ts'
import { surveyPostgresql } from './postgresql.ts'
import { append } from './serviceSettings.ts'
import { shell } from './shell.ts'
import { patient, printedLines, valuesOf } from './steps.ts'
import { joinSurveys, type Survey, surveyUnits, timeZone } from './survey.ts'

export interface Recipe {
  readonly units: RegExp
  /** The default of `--mount`. */
  readonly mount?: Readonly<Record<Installer, string>>
  /** Those of these folders that exist move to the disk, also if they are not below the mount point. */
  readonly folders?: readonly string[]
  /** Asks the service, or reads its files if it cannot be asked. Throws if it cannot become a part of a pair. */
  readonly survey?: (
    machine: Machine,
    units: readonly string[],
    group: string,
    addresses: readonly string[],
  ) => Promise<Partial<Survey>>
  /** A script of bin/setup that prints something if a user has stored data in this installation. */
  readonly ownData?: string
  /** Its files can be read only on the same kind of processor. */
  readonly isBinary?: true
  /** Its client programs, as a pattern for `grep -E`. */
  readonly programs?: string
  /** A script that runs after the last copy, with the folder of the new file system as $1, and with lib-trust.sh. */
  readonly afterCopy?: string
  /** What `afterCopy` makes there for a program of root. */
  readonly ofRoot?: string
  /** What the administrator must still do. */
  readonly note?: string
}

const postgresql: Recipe = {
  units: unitsOf.postgresql,
  mount: { apt: '/var/lib/postgresql', dnf: '/var/lib/pgsql' },
  folders: ['/var/lib/postgresql', '/var/lib/pgsql'],
  survey: surveyPostgresql,
  ownData: 'postgresql-own-data',
  isBinary: true,
  programs: 'psql|pg_(dump|dumpall|basebackup|ctl|ctlcluster|restore)|vacuumdb|reindexdb|pgbackrest|barman|wal-g',
  note: 'pg_hba.conf decides which clients PostgreSQL lets in. After each later change of its settings, type: tandem sync',
}

/** Also used for `--database`, where the data stay on the disk of each node. */
export const mariadb: Recipe = {
  units: unitsOf.mariadb,
  mount: { apt: '/var/lib/mysql', dnf: '/var/lib/mysql' },
  survey: surveyMariadb,
  ownData: 'mariadb-own-data',
  isBinary: true,
  programs: '(auto)?mysql(dump|admin|check|backup|pump)?|mariadb(-[a-z]+)?|mariabackup|xtrabackup|mydumper',
}

const nagios: Recipe = {
  units: unitsOf.nagios,
  mount: { apt: '/srv/nagios', dnf: '/srv/nagios' },
  folders: ['/etc/nagios4', '/var/lib/nagios4', '/etc/nagios', '/var/log/nagios', '/var/spool/nagios'],
  async survey({ remote }) {
    const lines = await printedLines(remote, shell('ask-nagios'), [], patient)
    return {
      ...Object.fromEntries(['served', 'named', 'trees', 'folders', 'ofRoot'].map(key => [key, valuesOf(lines, key)])),
      users: ['nagios'],
      alike: [timeZone],
      edits: [
        append(['/etc/nagios4/nagios.cfg', '/etc/nagios/nagios.cfg'], ['retention_update_interval=1']),
        {
          files: ['/etc/nagios4/objects/commands.cfg', '/etc/nagios/objects/commands.cfg'],
          says: 'add "&& /usr/lib/tandem/told", which saves the state after each notification, to the mail commands in',
          sed: '/command_line.*CONTACTEMAIL\\$$/s,$, \\&\\& /usr/lib/tandem/told,',
        },
      ],
    }
  },
}

/** The warnings of `tandem status` about settings that setup changes only with a disk. */
export const codesOfSettings = ['NAGIOS']

const webServer = (units: RegExp, script: 'ask-apache' | 'ask-nginx' | 'ask-haproxy'): Recipe => ({
  units,
  async survey({ remote }) {
    const lines = await printedLines(remote, shell(script), [], patient)
    const warnings = valuesOf(lines, 'unread').map(
      file =>
        `${file} is not read, because it is no plain file or lies behind a link of another account; copy the certificates and other files that it names yourself`,
    )
    const [named, folders, trees, sites, ofRoot] = ['named', 'folder', 'tree', 'site', 'ofRoot'].map(key =>
      valuesOf(lines, key),
    )
    const siteNames = valuesOf(lines, 'name')
      .flatMap(line => line.split(/\s+/))
      .filter(name => /^[a-z\d][a-z\d.-]*$/i.test(name))
    return {
      siteNames,
      named: named!,
      folders: [...folders!, ...sites!],
      trees: trees!,
      sites: sites!,
      ofRoot: ofRoot!,
      warnings,
    }
  },
})

const webServers = [
  webServer(unitsOf.apache, 'ask-apache'),
  webServer(/^nginx$/, 'ask-nginx'),
  webServer(/^haproxy$/, 'ask-haproxy'),
]

const nullmailer: Recipe = {
  units: /^nullmailer$/,
  folders: ['/var/spool/nullmailer'],
  // Otherwise a power loss would bring back the mails of the last seconds.
  afterCopy: `find "$1" -maxdepth 2 -type d -path '*nullmailer/queue' -exec chattr +D {} +`,
}

/** hostname(1) takes only letters, digits and hyphens, and no hyphen at either end. */
export const hostNameFor = (group: string): string =>
  group
    .replace(/[^a-z\d]+/gi, '-')
    .slice(0, 63)
    .replace(/^-|-$/g, '') || 'nfs'

/** With manage-gids, the server asks its own lists for the groups of a client. */
const groupsOfPeople: Survey['alike'][number] = {
  script: `nfsconf --isset mountd manage-gids 2>/dev/null || exit 0
awk -F: '$3 >= 1000 && $3 < 60000 { print $1 }' /etc/passwd | while read -r name; do echo "$name $(id -u "$name") $(id -G "$name" | tr ' ' '\\n' | awk '$1 >= 1000' | sort -n | xargs)"; done`,
  warning: (line, other) =>
    `${other} lacks the account ${line.split(' ')[0]}, or gives it other groups, so NFS may refuse that user after a move; make the accounts equal`,
}

const nfs: Recipe = {
  units: unitsOf.nfs,
  async survey(machine, [unit = ''], group) {
    // The files say what the next start exports, and the server what was added by hand.
    const exported = `{ cat /etc/exports /etc/exports.d/*.exports; exportfs -s; } 2>/dev/null | sed -nE 's/^[ \\t]*("(\\/[^"]*)"|(\\/[^ \\t]*)).*/\\2\\3/p' | sed 's/\\\\040/ /g'`
    const served = await printedLines(machine.remote, `{ ${exported}\n} | sort -u | xargs -r -d '\\n' realpath -m`)
    const lax = await printedLines(
      machine.remote,
      `grep -lsE '^[^#]*[(, -]async([,) ]|$)' /etc/exports /etc/exports.d/*.exports || :`,
    )
    const clientNames = await printedLines(
      machine.remote,
      `cat /etc/exports /etc/exports.d/*.exports 2>/dev/null | sed 's/#.*//' | tr -s ' \\t' '\\n' | sed -n 's/(.*//p'`,
    )
    return {
      served,
      clientNames,
      alike: [groupsOfPeople],
      obstacles: lax.map(
        file => `${file} has an export with async, so a crash would lose confirmed writes; write sync there`,
      ),
      warnings: [
        'all clients must mount the exports again afterwards, through the service address; NFSv3 is switched off',
      ],
      named: ['/etc/idmapd.conf'],
      ofRoot: ['/etc/idmapd.conf'],
      ports: [2049],
      checks: [{ unit, script: 'check-nfs', args: [] }],
      files: [
        mount => ({
          path: '/etc/nfs.conf.d/tandem.conf',
          mode: '644',
          text: `[nfsd]
# The locks of NFSv3 are kept by other programs, and would not move with the disk.
vers3 = n
[nfsdcld]
# After a take-over, only the clients in this list get their open files and locks back.
storagedir = ${mount}/.nfs-clients
`,
        }),
        () => ({
          path: '/etc/systemd/system/nfs-server.service.d/one-name.conf',
          mode: '644',
          text: `# A client that hears another host name after a take-over gives up its locks.
[Service]
ExecStart=
ExecStart=/usr/bin/unshare --uts /bin/sh -c 'hostname ${hostNameFor(group)} && exec /usr/sbin/rpc.nfsd'
`,
        }),
      ],
    }
  },
  programs: 'exportfs',
  // With SELinux the folder would get the label of the export, which nfsdcld may not use. A client may have taken the name.
  afterCopy: `rm -rf --one-file-system "$1/.nfs-clients"
put_folder "$1/.nfs-clients" 700 root root
! selinuxenabled 2>/dev/null || chcon --reference=/var/lib/nfs "$1/.nfs-clients"`,
  ofRoot: 'the list of the NFS clients',
  note: 'Clients must mount the service address, with NFSv4 and the options hard,timeo=100.',
}

const recipes: readonly Recipe[] = [postgresql, mariadb, nagios, ...webServers, nullmailer, nfs]

export const recipesOf = (units: readonly string[]): Recipe[] =>
  recipes.filter(recipe => units.some(unit => recipe.units.test(unit)))

/** A recipe asks the services with these settings, which is more exact than their text. */
export const askedByRecipe =
  /^\/etc\/(nginx|apache2|httpd|haproxy|postgresql|mysql|my\.cnf|nagios|nfs|exports|nullmailer)/

/** It finds their data too. */
export const isOfRecipe = (path: string): boolean =>
  /^\/var\/\w+\/(mysql|mariadb|postgresql|pgsql|nagios|nfs|nullmailer)/.test(path)

/** Whether a recipe finds the data of this unit. */
export const knowsItsData = (unit: string): boolean => recipesOf([unit]).some(recipe => !webServers.includes(recipe))

/**
 * Asks systemd and each service that has a recipe. Returns all that they say.
 * @param addresses where a database must listen, besides where it does now.
 */
export async function surveyServices(
  machine: Machine,
  units: readonly string[],
  group: string,
  addresses: readonly string[] = [],
): Promise<Survey> {
  const parts = await allInOrder([
    ...recipesOf(units).map(
      recipe =>
        recipe.survey?.(
          machine,
          units.filter(unit => recipe.units.test(unit)),
          group,
          addresses,
        ) ?? {},
    ),
    surveyUnits(machine, units),
  ])
  return joinSurveys(parts)
}

/** Asks systemd and the web servers. Their answers need no running service, and no login. */
export async function surveySites(machine: Machine, units: readonly string[]): Promise<Survey> {
  const asked = recipesOf(units).filter(recipe => webServers.includes(recipe))
  return joinSurveys(
    await allInOrder([...asked.map(recipe => recipe.survey!(machine, units, '', [])), surveyUnits(machine, units)]),
  )
}

/** Adds what belongs to a service on a disk: the list of NFS clients, and the web page of Nagios. */
export function wordsOnDisk(text: string, installer: Installer): string {
  const words = text.split(/[\s,]+/)
  const [server, page] = installer === 'dnf' ? ['httpd', 'nagios'] : ['apache2', 'nagios4']
  const needsPage = words.some(word => /^nagios4?$/.test(word)) && !words.some(word => /^(webui::|nginx$)/.test(word))
  const replaced = words.flatMap(word => {
    if (/^(systemd::)?nfs-(kernel-)?server(\.service)?$/.test(word)) return ['nfsdcld', 'nfs-server']
    if (needsPage && word === server) return []
    return word === 'nagios4' ? 'nagios' : word
  })
  return [...new Set(replaced), ...(needsPage ? [`webui::${server}::http://127.0.0.1/${page}/`] : [])].join(' ')
}
