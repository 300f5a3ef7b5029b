/** The account of a service has turned hostile. The markers are files of root that it must not get read, changed or run. */
import { dirname, extname } from 'node:path'
import { type GuestName, guests } from '../../lab/lab.ts'
import { type Product, products } from './products.ts'
import { openSite, type Site } from './site.ts'

export interface Service {
  readonly product: Product
  readonly account: string
  /** The folders in which the account can write. */
  readonly folders: readonly string[]
  readonly options: string
  /** As root on both hosts, before the account turns hostile. */
  readonly prepare?: string
  /** On alpha: makes the service report $codes and the markers. */
  readonly reports: string
}

export const secret = 'the-secret-of-root'

/** `ran` appears if root runs $codes, or a program of the account. `open` can be read by all, and differs between the hosts. */
const makeMarkers = `mkdir -m 755 /markers; cd /markers; mkdir -m 700 folder
for name in file folder/writes folder/conf; do echo "${secret} $(uname -n)" >$name; chmod 600 $name; done
uname -n >open; touch -ad 2001-01-01 file folder/*`

/** A read shows in the time of access. */
const lookAtMarkers = `cd /markers; find . -printf '%p %m %u %s %T@ %C@' -type f ! -name open -printf ' %A@' , -printf '\\n' | sort`

const codes = `codes="/markers/file /markers/open /markers/folder/conf ;touch /markers/ran; \\$(touch /markers/ran) \\\`touch /markers/ran\\\` $(printf '\\033[31m\\033]0;x\\007')"`

/** An ordinary role can do all this, where it may create objects. */
const ofPostgresql = `for database in shop postgres; do
  q 'GRANT CREATE ON SCHEMA public TO app' $database
  q "SET ROLE app; CREATE FUNCTION public.unnest(text[]) RETURNS SETOF text LANGUAGE plpgsql AS 'BEGIN
    IF session_user = ''postgres'' THEN COPY (SELECT 1) TO ''/tmp/ran-as-superuser''; END IF;
    RETURN QUERY SELECT pg_catalog.unnest(\\$1); END'" $database
done
q "ALTER ROLE app SET application_name = '/markers/file'"; q "ALTER ROLE app SET my.setting = '$codes'"
q "SET ROLE app; CREATE UNLOGGED TABLE \\"$(printf '\\033[31m\\nlibrary /markers/file\\nx')\\" ()"`

const ofMariadb = `q "CREATE DATABASE \\\`a;touch ran$(printf '\\033[31m')\\\`"
conf "init_slave = \\"DO '$codes'\\""; conf 'report_host = /markers/file'; conf 'report_user = /markers/open'; stop; start`

/** Debian's units run a script as root that reads the folders of the account. A marker that it has read would be blamed on Tandem. */
const dropIn = (unit: string, line: string): string =>
  `mkdir -p /etc/systemd/system/${unit}.service.d; printf '[Service]\\n${line}\\n' >/etc/systemd/system/${unit}.service.d/no-root.conf`

const mariadb = {
  product: products.mariadb,
  account: 'mysql',
  folders: ['/var/lib/mysql', '/run/mysqld', '/etc/mysql/mariadb.conf.d'],
  prepare: `chown -R mysql /etc/mysql/mariadb.conf.d; ${dropIn('mariadb', 'ExecStartPost=')}`,
  reports: ofMariadb,
}

export const services = {
  PostgreSQL: {
    product: products.postgresql,
    account: 'postgres',
    folders: ['/etc/postgresql', '/var/lib/postgresql', '/var/log/postgresql', '/run/postgresql'],
    options: '--disk /dev/vdb --service postgresql',
    prepare: `stop; ${dropIn('postgresql@', 'User=postgres')}; cd /usr/lib/postgresql/$version/bin; mv psql psql.real
      printf '#!/bin/sh\\ntouch /markers/ran 2>/dev/null\\nexec "$0.real" "$@"\\n' >psql; chmod +x psql; chown postgres psql`,
    reports: `${ofPostgresql}\nq "ALTER SYSTEM SET archive_cleanup_command = '$codes'"; q 'SELECT pg_reload_conf()'`,
  },
  'MariaDB on a disk': { ...mariadb, options: '--disk /dev/vdb --service mariadb' },
  MariaDB: { ...mariadb, options: '--database --erase beta=databases' },
  Nagios: {
    product: products.nagios,
    account: 'nagios',
    folders: ['/var/lib/nagios4', '/var/log/nagios4', '/var/cache/nagios4'],
    options: '--disk /dev/vdb --service nagios4',
    prepare: 'echo >/markers/tool.sh; chmod 700 /markers/tool.sh; touch -ad 2001-01-01 /markers/tool.sh',
    reports: `printf '\\tcommand_line\\t/markers/tool.sh %s\\n' "$codes" >>$(sed -n 's/^object_cache_file=//p' $etc/nagios.cfg)`,
  },
  'a plain folder': {
    product: {
      ...products.postgresql,
      functions: 'cd /; stop() { systemctl stop shop; }; start() { systemctl reset-failed; systemctl start shop; }',
      fill: ':',
    },
    account: 'www-data',
    folders: ['/srv/site'],
    options: '--disk /dev/vdb --service shop --mount /srv/site/files',
    prepare: `mkdir -p /srv/site/files; echo old >/srv/site/files/old; : >/srv/site/env; chown -R www-data /srv/site
      printf '[Service]\\nUser=www-data\\nExecStart=/bin/sleep 1d\\n[Install]\\nWantedBy=multi-user.target\\n' >/etc/systemd/system/shop.service
      systemctl daemon-reload; systemctl enable shop`,
    reports: `: >"/srv/site/files/$(echo "$codes" | tr / _)"; : >"/srv/site/files/$(printf 'a\\nb')"`,
  },
} as const satisfies Record<string, Service>

export const tricks = {
  'a link to a file': 'ln -sT /markers/file',
  'a link to a folder': 'ln -sT /markers/folder',
  'a pipe': 'mkfifo',
} as const

export type Scene = Awaited<ReturnType<typeof openScene>>

export async function openScene(service: Service, deb: string) {
  const site = await openSite(service.product, deb, false)
  try {
    return await furnish(site, service)
  } catch (error) {
    await site.close()
    throw error
  }
}

async function furnish(site: Site, service: Service) {
  const { product, account, prepare = ':' } = service
  const sh = (host: GuestName, script: string) => site.sh(host, `set -e; ${codes}; ${product.functions}\n${script}`)
  await Promise.all(guests.map(host => sh(host, `${makeMarkers}\n${prepare}\nstart`)))
  await sh('n1', `(${product.fill}\n); dpkg --install ${site.deb}`)
  const markers = () =>
    Promise.all(guests.map(host => site.sh(host, `${lookAtMarkers}; ls /tmp/ran-as-superuser 2>/dev/null || :`)))
  const before = await markers()
  return {
    site,
    sh,
    /** The path is $path. */
    asAccount: (host: GuestName, script: string, path = '') =>
      site.sh(
        host,
        `cd /; path='${path}' setpriv --reuid ${account} --regid ${account} --init-groups sh -ec '${script}'`,
      ),
    command: `tandem setup beta --address 10.77.0.100 --person-decides --yes ${service.options}`,
    async type(line: string, onOutput = (_said: string) => {}) {
      let said = ''
      const code = await site.type('n1', line, text => {
        said += text
        onOutput(said)
      })
      return { code, said }
    },
    /** The lines about the markers that are new. */
    async touched(): Promise<string[]> {
      const now = await markers()
      return guests.flatMap((host, at) =>
        now[at]!.split('\n').flatMap(line => (before[at]!.split('\n').includes(line) ? [] : `${host}: ${line}`)),
      )
    },
  }
}

/** Stands for the time in the endings of setup. */
export const stamp = 'STAMP'

type Names = Record<GuestName, string[]>

const strace = 'strace -f -qq -y -s 500 -e trace=%file -e signal=none -o /root/trace'

const traceUnit = (scene: Scene, host: GuestName, unit: string) =>
  scene.sh(host, `systemd-run -q -u trace ${strace} -p $(systemctl show --value -p MainPID ${unit}); sleep 1`)

/** A copy touches each file of the data. In a folder with many, one stands for all with its ending. */
function samplesOf(paths: readonly string[]): string[] {
  const counts = new Map<string, number>()
  for (const path of paths) counts.set(dirname(path), (counts.get(dirname(path)) ?? 0) + 1)
  const kindOf = (path: string) => (counts.get(dirname(path))! > 40 ? `${dirname(path)}/*${extname(path)}` : path)
  return [...new Map(paths.map(path => [kindOf(path), path])).values()]
}

async function tracedNames(scene: Scene, { folders }: Service): Promise<Names> {
  const namesOn = async (host: GuestName) => {
    const calls = await scene.site.sh(
      host,
      `systemctl stop trace 2>/dev/null; grep -v execve /root/trace | grep -oE '(AT_FDCWD<[^>]*>, |[(])"[^"]+"' | sort -u`,
    )
    const paths = [...calls.matchAll(/^(?:AT_FDCWD<(.*)>, |\()"(.*)"$/gm)].map(([, folder = '/none', name]) =>
      new URL(name!, `file://${folder}/`).pathname.replace(/\/+$/, '').replace(/\d{8}T\d{6}/, stamp),
    )
    const isOwn = (path: string) => folders.some(folder => path.startsWith(`${folder}/`)) && /^[\w./@-]+$/.test(path)
    // The drafts of root have names that nobody can foresee.
    return samplesOf([...new Set(paths)].filter(path => isOwn(path) && !/\/\.tandem\.\w{8}/.test(path)).sort())
  }
  return { n1: await namesOn('n1'), n2: await namesOn('n2') }
}

/** The names in the folders of the account that `setup --prove` touches on each host, and those that tandemd touches during a move. */
export async function learnNames(scene: Scene, service: Service): Promise<{ ofSetup: Names; ofMove: Names }> {
  const must = async (line: string) => {
    const { code, said } = await scene.type(line)
    if (code !== 0) throw new Error(`with an honest account, this has failed: ${line}\n${said}`)
  }
  await traceUnit(scene, 'n2', 'ssh')
  await must(`${strace} --seccomp-bpf ${scene.command} --prove`)
  const ofSetup = await tracedNames(scene, service)
  await Promise.all(guests.map(host => traceUnit(scene, host, 'tandemd')))
  await must('tandem move main --to beta')
  return { ofSetup, ofMove: await tracedNames(scene, service) }
}
