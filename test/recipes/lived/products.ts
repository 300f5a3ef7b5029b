/** The services of the generated servers: how each is installed and filled, and how its clients and its administrator use it. */
import { execFileSync } from 'node:child_process'

interface Write {
  readonly address: string
  readonly port: number
  readonly id: number
  readonly hasTls: boolean
  /** The file with the key for ssh. */
  readonly key: string
}

export interface Product {
  readonly unit: string
  /** For `systemctl stop`. */
  readonly stops: string
  readonly packages?: readonly string[]
  readonly install: string
  /** Shell functions for the traits and the scripts below. */
  readonly functions: string
  /** Makes the old data, and the account of the client. */
  readonly fill: string
  /** The client outside: the words that store a number at that address. */
  write(what: Write): string[]
  /** On the node that serves: prints the stored numbers. */
  readonly read: string
  readonly backup: string
  /** Prints what a trial has left. */
  readonly leftovers: string
  readonly port: number
}

/** The old data are the numbers up to this. */
export const oldRows = 1_000

/** Debian's psql is a script of Perl, which would take a third of the processor time of a test. */
let psql: string | undefined
function findPsql(): string {
  psql ??= execFileSync('sh', ['-c', 'ls /usr/lib/postgresql/*/bin/psql | tail -n 1'], { encoding: 'utf8' }).trim()
  return psql
}

const postgresql: Product = {
  unit: 'postgresql',
  stops: "postgresql 'postgresql@*'",
  packages: ['postgresql'],
  install: 'apt-get -qy --no-install-recommends install postgresql',
  functions: `cd /; version=$(ls /usr/lib/postgresql); etc=/etc/postgresql/$version/main; export PGCLUSTER=$version/main
    as() { runuser -u postgres -- "$@"; }
    q() { as psql -XqAt -v ON_ERROR_STOP=1 -c "$1" "\${2:-shop}"; }
    conf() { echo "$1" >>$etc/postgresql.conf; }
    own() { install -d -m 700 -o postgres -g postgres "$@"; }
    locale_gen() { apt-get -qy install locales >/dev/null; echo "$1" >>/etc/locale.gen; locale-gen --keep-existing; }
    stop() { systemctl stop postgresql 'postgresql@*'; }
    start() { systemctl daemon-reload; systemctl reset-failed; systemctl start postgresql postgresql@$version-main; }`,
  fill: `q "CREATE ROLE app LOGIN PASSWORD 'Secret-123'" postgres; q 'CREATE DATABASE shop OWNER app' postgres
    q 'CREATE TABLE orders AS SELECT generate_series(1, ${oldRows})::bigint id; ALTER TABLE orders OWNER TO app'
    echo 'host shop app 10.77.0.254/32 scram-sha-256' >>$etc/pg_hba.conf; q 'SELECT pg_reload_conf()'`,
  write: ({ address, port, id }) => [
    ...[findPsql(), '-Xqw', '-c', `INSERT INTO orders VALUES (${id})`],
    `host=${address} port=${port} user=app password=Secret-123 dbname=shop connect_timeout=2 sslmode=disable gssencmode=disable`,
  ],
  read: `q 'SELECT id FROM orders'`,
  backup: 'as pg_dumpall >/dev/null; as pg_basebackup -c fast -Ft -D /tmp/base; rm -r /tmp/base',
  leftovers: `q "SELECT rolname FROM pg_roles WHERE rolname ~ 'drill' UNION SELECT datname FROM pg_database WHERE datname ~ 'drill'"
    grep drill "$(q 'SHOW hba_file')" || :`,
  port: 5432,
}

const family = (unit: string, folder: string, client: string, dump: string) => ({
  unit,
  stops: unit,
  functions: `cd /; export HOME=/root; unit=${unit} folder=${folder}
    q() { ${client} $(ls /run/*/*.sock | grep -v mysqlx | grep 'mysql\\|db' | sed 's/^/--socket=/') -NBe "$1"; }
    conf() { printf '[%s]\\n%s\\n' "\${2:-mysqld}" "$1" >>$folder/90-local.cnf; }
    own() { install -d -m 750 -o mysql -g mysql "$@"; }
    stop() { systemctl stop ${unit}; }
    start() { systemctl daemon-reload; systemctl reset-failed; systemctl start ${unit}; }`,
  fill: `q "CREATE DATABASE shop; USE shop; CREATE TABLE orders (id BIGINT PRIMARY KEY); CREATE TABLE notes (id SERIAL, at DATETIME);
    INSERT INTO orders VALUES ($(seq -s '),(' ${oldRows})); CREATE USER app@'10.77.0.254' IDENTIFIED BY 'Secret-123'; GRANT ALL ON shop.* TO app@'10.77.0.254'"`,
  write: ({ address, port, id, hasTls }: Write) => [
    ...['mariadb', '--no-defaults', hasTls ? '--ssl' : '--skip-ssl', '--skip-ssl-verify-server-cert'],
    ...['--connect-timeout=2', '-uapp', '-pSecret-123'],
    ...[`-h${address}`, `-P${port}`, '-e', `INSERT INTO shop.orders VALUES (${id}); COMMIT`],
  ],
  read: `q 'SELECT id FROM shop.orders'`,
  backup: `${dump} $(ls /run/*/*.sock | grep -v mysqlx | grep 'mysql\\|db' | sed 's/^/--socket=/') --all-databases --single-transaction >/dev/null`,
  leftovers: `q "SELECT User FROM mysql.user WHERE User LIKE '%drill%'; SHOW DATABASES LIKE '%drill%'"`,
  port: 3306,
})

const mariadb: Product = {
  ...family('mariadb', '/etc/mysql/mariadb.conf.d', 'mariadb', 'mariadb-dump'),
  packages: ['mariadb-server'],
  install: 'apt-get -qy --no-install-recommends install mariadb-server',
}

/** Debian has no MySQL, so this is the one from conda-forge, with the folders and the unit of its maker's packages. */
const mysql: Product = {
  ...family('mysql', '/etc/mysql/mysql.conf.d', 'mysql', 'mysqldump --set-gtid-purged=OFF'),
  install: `useradd --system mysql; install -d -o mysql /var/lib/mysql; mkdir -p /etc/mysql/mysql.conf.d
for name in mysql mysqldump mysqlbinlog my_print_defaults; do ln -s /opt/mysql/bin/$name /usr/bin/; done
printf '[client]\\nsocket=/run/mysqld/mysqld.sock\\n!includedir /etc/mysql/mysql.conf.d/\\n' >/etc/mysql/my.cnf
printf '[mysqld]\\nuser=mysql\\nbasedir=/opt/mysql\\ndatadir=/var/lib/mysql\\nsocket=/run/mysqld/mysqld.sock\\nbind-address=127.0.0.1\\n' >/etc/mysql/mysql.conf.d/10-mysqld.cnf
cat >/usr/lib/systemd/system/mysql.service <<'END'
[Service]
Type=exec
User=mysql
RuntimeDirectory=mysqld
ExecStart=/opt/mysql/bin/mysqld
ExecStartPost=/bin/sh -c 'until ss -Hxl | grep -v mysqlx | grep -q mysql.*sock; do kill -0 $MAINPID || exit 1; sleep 0.2; done'
[Install]
WantedBy=multi-user.target
END
/opt/mysql/bin/mysqld --initialize-insecure; rm /var/lib/mysql/auto.cnf; systemctl enable mysql`,
}

/** Adds comments with these numbers, and waits until Nagios has saved the last one. */
const comment = (
  numbers: string,
) => `cd /var/lib/nagios4/ && [ -p rw/nagios.cmd ] && last=$(echo ${numbers} | sed 's/.* //') &&
  { printf '[0] ADD_HOST_COMMENT;localhost;1;app;order %s\\n' ${numbers}; echo '[0] SAVE_STATE_INFORMATION'; } | timeout 5 dd of=rw/nagios.cmd conv=nocreat status=none &&
  for _ in $(seq 20); do ! grep -q "=order $last$" retention.dat || { sync retention.dat .; exit; }; sleep 0.2; done; exit 1`

/** Its client logs in to the hosts of the test with their own key. */
const nagios: Product = {
  unit: 'nagios4',
  stops: 'nagios4 apache2',
  packages: ['nagios4', 'apache2'],
  install: 'apt-get -qy --no-install-recommends install nagios4 apache2; a2enmod -q cgi',
  functions: `cd /; unit=nagios4 etc=/etc/nagios4
    conf() { sed -i "/^\${1%%=*}=/d" $etc/nagios.cfg; echo "$1" >>$etc/nagios.cfg; }
    own() { install -d -o nagios -g nagios "$@"; }
    plugin() { mkdir -p "\${1%/*}"; printf '#!/bin/sh\\necho OK\\n' >"$1"; chmod +x "$1"; }
    watch() { printf 'define command {\\n command_name %s\\n command_line %s\\n}\\ndefine service {\\n use local-service\\n host_name localhost\\n service_description %s\\n check_command %s\\n}\\n' "$1" "$2" "$1" "$1" >>"\${3:-$etc/objects/localhost.cfg}"; }
    stop() { systemctl stop nagios4 apache2; }
    start() { systemctl daemon-reload; systemctl reset-failed; systemctl start nagios4 apache2; until [ -p /var/lib/nagios4/rw/nagios.cmd ]; do sleep 0.2; done; }`,
  fill: `(${comment(`$(seq ${oldRows})`)})`,
  write: ({ address, id, key }) => [
    ...['ssh', '-F', 'none', '-i', key, '-oBatchMode=yes', '-oConnectTimeout=2', '-oServerAliveInterval=2'],
    ...['-oStrictHostKeyChecking=no', '-oUserKnownHostsFile=/dev/null', '-oKexAlgorithms=curve25519-sha256'],
    ...[`root@${address}`, comment(`${id}`)],
  ],
  read: `sed -n 's/^comment_data=order //p' /var/lib/nagios4/retention.dat`,
  backup: 'nagios4 -v $etc/nagios.cfg >/dev/null; tar -chf /dev/zero etc/nagios4',
  leftovers: 'ls -A /srv/nagios | grep drill || :',
  port: 22,
}

export const products = { postgresql, mariadb, mysql, nagios }
