/** The services of the generated servers: how each is installed and filled, and how its clients and its administrator use it. */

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
  write(address: string, port: number, id: number): string[]
  /** On the node that serves: prints the stored numbers. */
  readonly read: string
  readonly backup: string
  /** Prints what a trial has left. */
  readonly leftovers: string
  readonly port: number
}

/** The old data are the numbers up to this. */
export const oldRows = 1_000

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
  write: (address, port, id) => [
    ...['psql', '-Xqw', '-c', `INSERT INTO orders VALUES (${id})`],
    `host=${address} port=${port} user=app password=Secret-123 dbname=shop connect_timeout=2`,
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
  write: (address: string, port: number, id: number) => [
    ...[
      'mariadb',
      '--no-defaults',
      '--ssl',
      '--skip-ssl-verify-server-cert',
      '--connect-timeout=2',
      '-uapp',
      '-pSecret-123',
    ],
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
User=mysql
RuntimeDirectory=mysqld
ExecStart=/opt/mysql/bin/mysqld
ExecStartPost=/bin/sh -c 'until ss -Hxl | grep -v mysqlx | grep -q mysql.*sock; do kill -0 $MAINPID || exit 1; sleep 0.2; done'
[Install]
WantedBy=multi-user.target
END
/opt/mysql/bin/mysqld --initialize-insecure; rm /var/lib/mysql/auto.cnf; systemctl enable mysql`,
}

export const products = { postgresql, mariadb, mysql }
