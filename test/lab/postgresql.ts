/** Debian's PostgreSQL with the line of its recipe. `pg_upgradecluster` leaves the old data on the disk, and only its node knows that. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { makeDrbdDisk } from './disks.ts'
import { mountPoint } from './files.ts'
import { type GuestName, guests, hasNine, type Lab } from './lab.ts'
import { ensure, groupIn, type Pair, statusOf, tandem, until } from './pair.ts'
import { installed, startWitness } from './protection.ts'
import { haCfOfWitness } from './settings.ts'
import { drbdOfSetup, haCfOfSetup, installTandem } from './setupFiles.ts'
import { promisedFor } from './witness/judge.ts'

const folder = '/var/lib/postgresql'

const sql = ({ lab }: Pair, guest: GuestName, statement: string): Promise<string> =>
  lab.sh(guest, `cd /; runuser -u postgres -- psql -XqAt -h /run/postgresql -p 5432 -c '${statement}'`)

const groupOn = async (pair: Pair, guest: GuestName) => groupIn(await statusOf(pair, guest), 'db')

const untilPromised = (pair: Pair, guest: GuestName) =>
  until(`the promise of a take-over from ${guest}`, 120_000, async () => {
    const statuses = await Promise.all(guests.map(one => statusOf(pair, one)))
    return statuses.every(status => status?.state === 'ok') && promisedFor(statuses) === guest
  })

async function install(lab: Lab, checkout: string): Promise<Pair> {
  const onBoth = (command: string) => Promise.all(guests.map(guest => lab.sh(guest, command)))
  await onBoth(`systemctl disable -q postgresql; systemctl stop postgresql 'postgresql@*'`)
  await makeDrbdDisk(lab, drbdOfSetup(await hasNine(lab)), `cp -a ${folder}/. ${mountPoint}`)
  const haCf = haCfOfSetup('steady', { hasWitness: true, hasBoards: false })
  await installTandem(lab, checkout, haCf, 'postgresql')
  const line = readFileSync(join(checkout, 'etc-examples/postgresql-drbd/haresources'), 'utf8')
  for (const guest of guests)
    await lab.write(guest, '/etc/ha.d/haresources', line.replace('db1', 'n1').replace('10.0.0.', '10.77.0.'))
  startWitness(lab, checkout, haCfOfWitness(haCf), () => {})
  await onBoth(`rm -rf ${folder}/* && sync && systemctl daemon-reload && systemctl start tandemd`)
  return { lab, root: installed }
}

/** Where only one version is installed, the new cluster has another name instead. The files change in the same way. */
const upgrade = `set -e; cd /
old=$(ls /etc/postgresql) new=$(ls /usr/lib/postgresql | sort -n | tail -1)
pg_upgradecluster -v $new $([ $old != $new ] || echo --rename next) $old main
pg_lsclusters; sync`

/** @param checkout the folder of the checkout on this machine */
export async function upgradeCluster(lab: Lab, checkout: string): Promise<void> {
  const pair = await install(lab, checkout)
  await untilPromised(pair, 'n1')
  await sql(pair, 'n1', 'CREATE TABLE t (id int); INSERT INTO t VALUES (1)')
  await tandem(pair, 'n1', 'maintenance on db --for 30m')
  console.log(await lab.sh('n1', upgrade, 600_000))
  await tandem(pair, 'n1', 'maintenance off db')
  await sql(pair, 'n1', 'INSERT INTO t VALUES (2)')
  const ensureBothRows = async (guest: GuestName): Promise<void> =>
    ensure(
      (await sql(pair, guest, 'SELECT count(*) FROM t')) === '2',
      `${guest} serves the data from before the upgrade`,
    )

  await until('n2 has heard of the change', 60_000, async () =>
    (await statusOf(pair, 'n2'))?.problems.some(({ text }) => /start\.conf/.test(text)),
  )
  await lab.control('crash', 'n1')
  const { state, why } = await until('a start on n2, or its refusal', 120_000, async () => {
    const now = await groupOn(pair, 'n2')
    return (now?.state === 'failed' || (now?.state === 'alone' && now.on[0] === 'n2')) && now
  })
  if (state !== 'failed') await ensureBothRows('n2')
  console.log(`  ${why}`)

  // n2 must still know it after a boot.
  await lab.reboot('n2')
  await lab.control('start', 'n1')
  await until('the group on n1', 180_000, async () => {
    const now = await groupOn(pair, 'n1')
    return now?.state === 'alone' && now.on[0] === 'n1'
  })
  await ensureBothRows('n1')
  await tandem(pair, 'n2', 'clear')
  await until(
    'two equal copies',
    120_000,
    async () => (await lab.sh('n2', 'drbdadm dstate r0')) === 'UpToDate/UpToDate',
  )
  for (const guest of guests) {
    await until(`the refusal of a move on ${guest}`, 60_000, async () => {
      const { code, stderr } = await lab.exec(guest, ['tandem', 'move', 'db', '--to', 'n2', '--dry-run'])
      return code === 4 && /start\.conf/.test(stderr)
    })
    ensure((await groupOn(pair, guest))?.takeover?.promised === false, `${guest} promises a take-over`)
  }
  console.log((await lab.exec('n2', ['tandem', 'status'])).stdout)

  // As the recipe says.
  await lab.sh('n1', 'tar -cPf /lab/share/settings.tar /etc/postgresql')
  await lab.sh('n2', 'tar -xPf /lab/share/settings.tar && systemctl daemon-reload && sync')
  await untilPromised(pair, 'n1')
  await tandem(pair, 'n2', 'takeover')
  await ensureBothRows('n2')
}
