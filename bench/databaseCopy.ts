/** `tandem mysql reseed` between two containers, beside the bare tool of the server and beside an older Tandem. */
import { spawn } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { execa } from 'execa'
import { inNetwork } from '../test/hosts/place.ts'
import { until } from '../test/hosts/shell.ts'
import { spread } from '../test/hosts/stats.ts'
import { getProduct } from '../test/mysql/products.ts'
import type { Containers } from '../test/recipes/containers.ts'
import { products } from '../test/recipes/lived/products.ts'
import { loadDebianTools } from './harm/systemd.ts'
import type { Study } from './study.ts'

export const copiedServers = ['mariadb', 'mysql'] as const
type ServerName = (typeof copiedServers)[number]

export interface CopyPlan {
  readonly root: string
  readonly servers: readonly ServerName[]
  readonly runs: number
  /** The size of the large database; 1 for none. */
  readonly gigabytes: number
  /** The package of another commit, which makes a pair of its own. */
  readonly older: string | undefined
  readonly say: (text: string) => void
}

const address = '10.77.0.100'
const hosts = ['n1', 'n2'] as const

/** Unlike `sh` of the containers, it may take an hour. */
async function shOn(containers: Containers, host: 'n1' | 'n2', script: string): Promise<string> {
  const [file, ...words] = containers.enter(host)
  const client = 'q() { "$(command -v mariadb || command -v mysql)" -NBe "$1"; }'
  return (await execa(file!, [...words, 'bash', '-eo', 'pipefail', '-c', `${client}\n${script}`])).stdout.trim()
}

/** A pair that `tandem setup` has made. Each datadir is a folder on a real disk, because the containers are in memory. */
async function makePair(containers: Containers, path: string, server: ServerName): Promise<void> {
  const deb = basename(path)
  copyFileSync(path, join(containers.share, deb))
  const product = server === 'mysql' ? getProduct('mysql-8.4') : undefined
  if (typeof product === 'string') throw new Error(product)
  if (product) await execa('cp', ['-a', product.home!, join(containers.share, 'mysql')])
  const install = `sed -i '/^127.0.1.1/d' /etc/hosts; printf '10.77.0.1 alpha\\n10.77.0.2 beta\\n' >>/etc/hosts
    sed -i 's/^n1,n2/alpha,beta/' /root/.ssh/known_hosts; ip route add default via 10.77.0.254
    ln -s /share/mysql /opt/mysql; export DEBIAN_FRONTEND=noninteractive
    ${products[server].install}
    systemctl start ${server}; dpkg --install /share/${deb}`
  await Promise.all(hosts.map(host => shOn(containers, host, install)))
  await shOn(
    containers,
    'n1',
    `q "CREATE DATABASE app; CREATE TABLE app.t (id INT PRIMARY KEY, text VARCHAR(60));
      CREATE USER app IDENTIFIED BY 'app-secret'; GRANT ALL ON app.* TO app"
    tandem setup beta --address ${address} --database --person-decides --yes`,
  )
}

/** 1 GB: two million rows of 450 bytes. Outside the binary log, so that only a copy brings them to the replica. */
const firstTable = `q "SET sql_log_bin = 0; USE app; CREATE TABLE digits (n INT PRIMARY KEY); INSERT INTO digits VALUES ($(seq -s '),(' 0 1399));
  CREATE TABLE big0 (id INT PRIMARY KEY, a INT, b CHAR(16), text VARCHAR(500)) CHARSET latin1;
  INSERT INTO big0 SELECT id, CRC32(id) >> 1, LEFT(SHA2(id, 256), 16), REPEAT(SHA2(id, 224), 7)
    FROM (SELECT STRAIGHT_JOIN x.n * 1400 + y.n AS id FROM digits x, digits y ORDER BY 1 LIMIT 2000000) AS ids;
  DROP TABLE digits; ALTER TABLE big0 ADD KEY (a), ADD KEY (b)"`

/** An import of the first table's file is the fastest way to further ones. */
const moreTables = (count: number): string => `cd /var/lib/mysql/app
q "FLUSH LOCAL TABLES app.big0 FOR EXPORT; system cp -p big0.cfg big0.ibd ..; UNLOCK TABLES"
for n in $(seq ${count}); do
  q "SET sql_log_bin = 0; CREATE TABLE app.big$n LIKE app.big0; ALTER TABLE app.big$n DISCARD TABLESPACE"
  cp -p ../big0.cfg big$n.cfg; cp -p ../big0.ibd big$n.ibd
  q "SET sql_log_bin = 0; ALTER TABLE app.big$n IMPORT TABLESPACE"; rm big$n.cfg
done
rm ../big0.*`

/** What an administrator would type on the new node, up to files on which a server could start. */
const bareTool: Readonly<Record<ServerName, string>> = {
  mariadb: `mkdir /var/lib/mysql/.bare; cd /var/lib/mysql/.bare
    ssh alpha mariadb-backup --backup --stream=xbstream 2>/dev/null | mbstream -x; mariadb-backup --prepare --target-dir=. 2>/dev/null`,
  mysql: `password=$(sed -n 's/^password = "\\(.*\\)"/\\1/p' /etc/ha.d/database.cnf)
    tls=/etc/mysql/tandem-tls
    [ ! -d $tls ] || q "SET GLOBAL clone_ssl_ca = '$tls/trusted.pem', GLOBAL clone_ssl_cert = '$tls/cert.pem', GLOBAL clone_ssl_key = '$tls/key.pem'"
    q "SET GLOBAL clone_valid_donor_list = '10.77.0.1:3306';
      CLONE INSTANCE FROM tandem@'10.77.0.1':3306 IDENTIFIED BY '$password' DATA DIRECTORY = '/var/lib/bare/copy'"`,
}

/** Prints the peak memory of the command in kB last. */
const watched = `tandem mysql reseed >/run/reseed.log 2>&1 </dev/null & pid=$!
while now=$(awk '$1 == "VmHWM:" { print $2 }' /proc/$pid/status 2>/dev/null) && [ -n "$now" ]; do peak=$now; sleep 0.2; done
wait $pid || { cat /run/reseed.log >&2; exit 1; }
cat /run/reseed.log; echo $peak`

interface Copied {
  readonly tookS: number
  readonly memoryMiB: number
  /** The longest time between two confirmed rows of the client, which pauses 20 ms after each. */
  readonly waitS: number
}

async function measureOn(containers: Containers, plan: CopyPlan, server: ServerName) {
  const on = (host: 'n1' | 'n2', script: string) => shOn(containers, host, script)
  let nextId = 1
  /** Times the script on beta, while a client writes. */
  async function timed(what: string, script: string): Promise<Copied & { readonly said: string }> {
    await on('n1', 'sync')
    const words = [process.execPath, join(plan.root, 'test/mysql/client.mjs'), address, `${nextId}`]
    const [file, ...args] = inNetwork(containers.lan, words)
    const client = spawn(file!, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    const times: number[] = []
    createInterface({ input: client.stdout }).on('line', line => times.push(Number(line.split(' ')[1])))
    nextId += 1_000_000
    try {
      await until('the first row', 60_000, () => times.length > 0)
      const beganMs = Date.now()
      const said = await on('n2', script)
      const endedMs = Date.now()
      await until('a row after the copy', 60_000, () => times.at(-1)! > endedMs)
      const waitMs = times.reduce((most, atMs, at) => Math.max(most, atMs - (times[at - 1] ?? atMs)), 0)
      const figures = {
        tookS: (endedMs - beganMs) / 1_000,
        memoryMiB: Number(said.split('\n').at(-1)) / 1_024,
        waitS: waitMs / 1_000,
      }
      plan.say(`${server}, ${what}: ${JSON.stringify(figures)}\n${said}`)
      return { ...figures, said }
    } finally {
      client.stdin.end()
    }
  }
  async function byTandem(what: string): Promise<Copied> {
    const { said, ...figures } = await timed(what, watched)
    if (!said.includes('copied as files')) throw new Error(`that was no copy of files: ${said}`)
    return figures
  }
  async function isExact(count: number): Promise<boolean> {
    const sums = (tables: string) => Promise.all(hosts.map(host => on(host, `q "CHECKSUM TABLE ${tables}"`)))
    const isSame = ([ours, theirs]: string[]): boolean => ours === theirs && !ours!.includes('NULL')
    await until('the last row on beta', 60_000, async () => isSame(await sums('app.t')))
    return isSame(await sums(Array.from({ length: count }, (_, at) => `app.big${at}`).join()))
  }
  const megabytes = async () => Number.parseInt(await on('n1', 'du -sm /var/lib/mysql/app'), 10)

  await on('n1', firstTable)
  await on('n2', 'chown mysql: /var/lib/bare')
  const [bare, tandem]: Copied[][] = [[], []]
  for (let run = 0; run < plan.runs; run++) {
    tandem!.push(await byTandem('1 GB'))
    bare!.push(await timed('1 GB, the bare tool', bareTool[server]))
    await on('n2', 'rm -rf /var/lib/mysql/.bare /var/lib/bare/copy')
  }
  const small = { megabytes: await megabytes(), isExact: await isExact(1), ...median(tandem!) }
  const version = await on('n1', 'q "SELECT @@version"')
  const all = { server, version, small, bare: median(bare!) }
  if (plan.gigabytes === 1) return { ...all, large: undefined }
  await on('n1', moreTables(plan.gigabytes - 1))
  // Without a checkpoint, mariadb-backup leaves these tables out, and Tandem copies twice.
  if (server === 'mariadb') await on('n1', 'q "SET GLOBAL innodb_log_checkpoint_now = ON"')
  const large = await byTandem(`${plan.gigabytes} GB`)
  return { ...all, large: { megabytes: await megabytes(), isExact: await isExact(plan.gigabytes), ...large } }
}

/** Of the waits, the longest. */
const median = (all: readonly Copied[]): Copied => ({
  tookS: spread(all.map(one => one.tookS)).median,
  memoryMiB: spread(all.map(one => one.memoryMiB)).median,
  waitS: Math.max(...all.map(one => one.waitS)),
})

async function measure(plan: CopyPlan, server: ServerName, deb: string) {
  const { debianWith } = await loadDebianTools()
  const { openContainers } = await import('../test/recipes/containers.ts')
  const disk = mkdtempSync('/var/tmp/tandem-copy-')
  const more = (host: string): string[] =>
    ['mysql', 'bare'].map(name => {
      mkdirSync(join(disk, host, name), { recursive: true })
      return `--bind=${join(disk, host, name)}:/var/lib/${name}`
    })
  const tree = debianWith([], ['mariadb-server', 'mariadb-backup'])
  const containers = await openContainers(tree, { n1: 'alpha', n2: 'beta' }, { more })
  /** After a signal, the bench exits at once. */
  function abandon(): void {
    for (const host of hosts) process.kill(Number(/\d+/.exec(containers.rootOf(host))![0]), 'SIGKILL')
    for (const folder of [disk, dirname(containers.share)]) rmSync(folder, { recursive: true, maxRetries: 20 })
  }
  process.once('exit', abandon)
  try {
    await makePair(containers, deb, server)
    return await measureOn(containers, plan, server)
  } finally {
    process.off('exit', abandon)
    await containers.close()
    rmSync(disk, { recursive: true })
  }
}

export async function databaseCopy(plan: CopyPlan): Promise<Study> {
  await execa(process.execPath, ['scripts/deb.mjs'], { cwd: plan.root })
  const folder = join(plan.root, 'dist/deb')
  const deb = join(folder, readdirSync(folder).find(name => /^tandem_.*\.deb$/.test(name))!)
  const rows: (Awaited<ReturnType<typeof measure>> & { readonly older: Copied | undefined })[] = []
  for (const server of plan.servers) {
    const older = plan.older === undefined ? undefined : await measure({ ...plan, gigabytes: 1 }, server, plan.older)
    rows.push({ ...(await measure(plan, server, deb)), older: older?.small })
  }
  const failures = rows.flatMap(({ server, small, bare, large }) =>
    [
      (!small.isExact || large?.isExact === false) && 'the copy is not exact',
      small.tookS > 1.5 * bare.tookS + 10 && 'it takes more than 1.5 times the bare tool, plus 10 s',
      large && large.tookS > 1.2 * plan.gigabytes * small.tookS && 'the time grows faster than the data',
      large && large.memoryMiB > 1.2 * small.memoryMiB && 'the large copy needs more than 1.2 times the memory',
    ].flatMap(why => (why ? `${server}: ${why}` : [])),
  )
  const line = (version: string, what: string, { tookS, memoryMiB, waitS }: Copied): string =>
    `| ${version} | ${what} | ${tookS.toFixed(1)} | ${memoryMiB ? memoryMiB.toFixed(0) : ''} | ${waitS.toFixed(2)} |`
  const text = [
    '| server | copy | time, s | memory of the command, MiB | longest wait of the client, s |',
    '|---|---|---|---|---|',
    ...rows.flatMap(({ version, small, bare, older, large }) => [
      line(version, `${small.megabytes} MB, median of ${plan.runs}`, small),
      line(version, 'the same with the bare tool', bare),
      ...(older ? [line(version, 'the same with the older Tandem', older)] : []),
      ...(large ? [line(version, `${large.megabytes} MB, once`, large)] : []),
    ]),
    ...failures.map(one => `FAILED ${one}`),
  ]
  return { figures: rows, text: text.join('\n'), failures }
}
