/** The services on the DRBD disk of the guests. Each has one init script, which all cluster managers call. */
import { nowMs, startWriter, type Writer } from '../../test/lab/client.ts'
import { address, journalServer, mountPoint, opsviewWeb } from '../../test/lab/files.ts'
import type { GuestName, Lab } from '../../test/lab/lab.ts'
import { checkJournal, ensure } from '../../test/lab/pair.ts'

/** The name of that script. */
export const script = 'server'

export interface Service {
  readonly disk: string
  /** The Debian package of each program that it needs. */
  readonly packages: Readonly<Record<string, string>>
  /** Executable files, by their paths. */
  readonly files: Readonly<Record<string, string>>
  /** A command that puts the first data on the mounted disk. */
  readonly fill?: string
  startWriter(lab: Lab): Writer
  /** Throws if one of these writes is missing. */
  check(lab: Lab, guest: GuestName, confirmed: readonly number[]): Promise<unknown>
}

export const file: Service = {
  disk: '32M',
  packages: {},
  files: { [`/etc/init.d/${script}`]: opsviewWeb(false), '/etc/ha.d/journal.pl': journalServer },
  startWriter: lab => startWriter(lab, Date.now(), 20),
  check: (lab, guest, confirmed) => checkJournal({ lab }, guest, confirmed),
}

const folder = `${mountPoint}/db`
const findPrograms = 'for bin in /usr/lib/postgresql/*/bin; do :; done; cd /'
const asOwner = 'setpriv --reuid postgres --regid postgres --clear-groups'
const psql = '$bin/psql -XqAt -U postgres'

/** It has a pid file of its own, because that on the disk may name a process of the other host. */
const postgresqlScript = `#!/bin/sh
${findPrograms}
runs() { [ -s /tmp/postgres.pid ] && read pid </tmp/postgres.pid && kill -0 $pid 2>/dev/null; }
case $1 in
start) runs || ${asOwner} $bin/pg_ctl start -D ${folder} -l /tmp/postgres.log -o '-i -k /tmp --external-pid-file=/tmp/postgres.pid' ;;
stop) ! runs || ${asOwner} $bin/pg_ctl stop -D ${folder} ;;
status) runs && echo running || { echo stopped; exit 3; } ;;
esac
`

/** The attempts overlap, so that one which hangs delays no later one. */
const inserts = `${findPrograms}
n=$0
while n=$((n + 1)); do
  echo sent $n
  timeout 3 ${psql} -h ${address} -d 'sslmode=disable gssencmode=disable' -c "INSERT INTO t VALUES ($n)" 2>/dev/null && echo confirmed $n &
  sleep 0.3
done`

export const postgresql: Service = {
  disk: '160M',
  packages: { pg_ctlcluster: 'postgresql' },
  files: { [`/etc/init.d/${script}`]: postgresqlScript },
  fill: `${findPrograms}
install -d -o postgres ${folder}
${asOwner} $bin/initdb --no-sync --no-locale -A trust ${folder}
echo host all all samenet trust >>${folder}/pg_hba.conf
echo 'CREATE TABLE t (id bigint PRIMARY KEY)' | ${asOwner} $bin/postgres --single -D ${folder} postgres`,
  startWriter(lab) {
    const [sent, acknowledged] = [new Map<number, number>(), new Map<number, number>()]
    const stop = lab.runOnNetwork(['sh', '-c', inserts, String(Date.now())], line => {
      const [word, number] = line.split(' ')
      const times = word === 'sent' ? sent : acknowledged
      times.set(Number(number), nowMs())
    })
    return { acknowledged, stop, firstAfter: ms => [...acknowledged].find(([number]) => sent.get(number)! >= ms)?.[1] }
  },
  async check(lab, guest, confirmed) {
    const rows = await lab.sh(guest, `${findPrograms}; ${psql} -h /tmp -c 'SELECT id FROM t'`)
    const there = new Set(rows.split('\n').map(Number))
    const lost = confirmed.filter(number => !there.has(number))
    ensure(lost.length === 0, `${lost.length} confirmed rows are lost`)
  },
}
