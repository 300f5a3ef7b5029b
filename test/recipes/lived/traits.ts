/**
 * What servers have that have lived, after the manuals of the programs and the comments in Debian's files. Each script runs on alpha
 * with the functions of its product, while the service runs. The service is restarted after the last one.
 */

/** The product, and how its data are replicated. */
export type Kind = 'postgresql' | 'mariadb on a disk' | 'mariadb' | 'mysql on a disk' | 'mysql' | 'nagios'

export interface Trait {
  readonly name: string
  readonly kinds: readonly Kind[]
  /** A server has at most one trait of a set. */
  readonly set?: string
  readonly packages?: readonly string[]
  readonly script: string
  /** It must still succeed on beta, after alpha has crashed. */
  readonly holds?: string
  /** It runs on alpha just before the crash. */
  readonly load?: string
  /** It must be in the output of the command. */
  readonly named?: RegExp
  /** It must succeed on both nodes after the setup. */
  readonly onBoth?: string
  /** It runs on alpha after the last restart of the service. */
  readonly last?: string
  readonly port?: number
  readonly needsTls?: true
  /** Only alpha on a container has /dev/vdc, so a clone or a virtual machine cannot have this trait. */
  readonly needsDisk?: true
  /** A clone has it too, so nothing is named then. */
  readonly isOfAlpha?: true
  readonly options?: string
  /** The generator draws it so much less often. */
  readonly isRare?: true
  /** A server that has this other trait too may be refused. */
  readonly clashesWith?: string
}

/** The job goes to beta with a guard. One that a clone has already is only named. */
const jobIn = (name: string) => new RegExp(`let the job in ${name} run only on|${name} on alpha`)

const pg: Kind[] = ['postgresql']
const maria: Kind[] = ['mariadb on a disk', 'mariadb']
const mysql: Kind[] = ['mysql on a disk', 'mysql']
const both = [...maria, ...mysql]
const databases = [...pg, ...both]
const all: Kind[] = [...databases, 'nagios']

const certificate = (folder: string, owner: string) => `install -d -m 750 -g ${owner} ${folder}
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=db.example.com -keyout ${folder}/key.pem -out ${folder}/cert.pem 2>/dev/null
  chgrp ${owner} ${folder}/key.pem; chmod 640 ${folder}/key.pem`

const application = (
  line: string,
) => `printf '[Unit]\\n${line}=%s.service\\nAfter=%s.service\\n[Service]\\nExecStart=/bin/sleep 1d\\n[Install]\\nWantedBy=multi-user.target\\n' \${unit:-postgresql} \${unit:-postgresql} >/etc/systemd/system/app-${line}.service
  systemctl daemon-reload; systemctl enable --now app-${line}`

const dropIn = (text: string) => `mkdir -p /etc/systemd/system/\${unit:-postgresql@}.service.d
  printf '[Service]\\n${text}\\n' >>/etc/systemd/system/\${unit:-postgresql@}.service.d/local.conf`

/** Then the crash leaves a prepared transaction, which only the binary log can decide. */
const commits = `for _ in 1 2 3 4; do (exec >/dev/null 2>&1; q "$(yes 'INSERT INTO shop.notes (at) VALUES (NOW());' | head -n 2500)") & done; sleep 1`

/** Removes a folder, and does what a boot does for such folders. */
const returnsAtBoot = (folder: string) =>
  `[ "$(uname -n)" = alpha ] || { rm -r ${folder}; systemd-tmpfiles --create --prefix ${folder}; [ $(stat -c %U ${folder}) != root ]; }`

/** The second empty disk of the host becomes the folder. */
const onOwnDisk = (
  folder: string,
) => `stop; mkfs.ext4 -q -d ${folder} /dev/vdc; owner=$(stat -c %U: ${folder}) mode=$(stat -c %a ${folder})
  echo '/dev/vdc ${folder} ext4 defaults 0 2' >>/etc/fstab; mount ${folder}; chown $owner ${folder}; chmod $mode ${folder}; rmdir ${folder}/lost+found; start`

const ofPostgresql: Omit<Trait, 'kinds'>[] = [
  {
    name: 'data_directory elsewhere',
    set: 'data',
    script: `stop; mkdir -p /srv; mv /var/lib/postgresql/$version/main /srv/pgdata; conf "data_directory = '/srv/pgdata'"; start`,
  },
  {
    name: 'a linked home',
    set: 'data',
    script: 'stop; mkdir /data; mv /var/lib/postgresql /data/; ln -s /data/postgresql /var/lib/; start',
  },
  {
    name: 'the disk on the data folder',
    set: 'data',
    script: `stop; mv /var/lib/postgresql/$version/main /srv/pgdata; conf "data_directory = '/srv/pgdata'"; start`,
    options: '--mount /srv/pgdata',
  },
  { name: 'a home that is a mount point', set: 'data', script: onOwnDisk('/var/lib/postgresql'), needsDisk: true },
  {
    name: 'a cluster that is enabled by itself',
    script: 'systemctl enable postgresql@$version-main',
    onBoth: '! ls /etc/systemd/system/*.wants/postgresql*',
  },
  {
    name: 'a socket folder that rc.local makes',
    set: 'socket',
    script: `own /run/pool; conf "unix_socket_directories = '/var/run/postgresql, /run/pool'"`,
    onBoth: returnsAtBoot('/run/pool'),
  },
  {
    name: 'pg_wal elsewhere',
    script: `data=$(q 'SHOW data_directory'); stop; mv $data/pg_wal /srv/wal; ln -s /srv/wal $data/pg_wal; start`,
  },
  {
    name: 'a tablespace',
    script: `own /srv/fast; q "CREATE TABLESPACE fast LOCATION '/srv/fast'"; q 'ALTER TABLE orders SET TABLESPACE fast'`,
  },
  { name: 'listens on all addresses', set: 'address', script: `conf "listen_addresses = '*'"` },
  { name: 'listens on its own address', set: 'address', script: `conf "listen_addresses = 'localhost,10.77.0.1'"` },
  {
    name: 'ALTER SYSTEM for the address',
    set: 'address',
    script: `q "ALTER SYSTEM SET listen_addresses = '10.77.0.1'"`,
  },
  {
    name: 'ALTER SYSTEM for quick commits',
    set: 'commits',
    script: `q 'ALTER SYSTEM SET synchronous_commit = off'`,
    holds: `[ $(q 'SHOW synchronous_commit') = on ]`,
  },
  {
    name: 'fsync off in conf.d',
    set: 'commits',
    script: `echo 'fsync = off' >$etc/conf.d/fast.conf`,
    holds: `[ $(q 'SHOW fsync') = on ]`,
  },
  { name: 'port 5433', script: `sed -i 's/^port = .*/port = 5433/' $etc/postgresql.conf; stop; start`, port: 5433 },
  {
    name: 'an included file elsewhere',
    script: `mkdir -p /opt/site; echo "work_mem = '7MB'" >/opt/site/pg.conf; conf "include '/opt/site/pg.conf'"`,
    holds: `[ $(q 'SHOW work_mem') = 7MB ]`,
  },
  { name: 'an empty include_dir', script: `mkdir -p /etc/site/pg.d; conf "include_dir '/etc/site/pg.d'"` },
  {
    name: 'a list of users for pg_hba.conf',
    script: `echo app >/etc/pg-users; echo 'host all @/etc/pg-users 10.9.0.0/16 scram-sha-256' >>$etc/pg_hba.conf`,
  },
  {
    name: 'German messages',
    script: `locale_gen 'de_DE.UTF-8 UTF-8'; conf "lc_messages = 'de_DE.UTF-8'"; conf "lc_time = 'de_DE.UTF-8'"`,
  },
  {
    name: 'a database with a locale',
    script: `locale_gen 'en_US.UTF-8 UTF-8'; stop; start; q "CREATE DATABASE wiki TEMPLATE template0 LOCALE 'en_US.UTF-8'"`,
    holds: `q 'SELECT 1' wiki`,
  },
  {
    name: 'a database in Latin 1',
    script: `locale_gen 'fr_FR ISO-8859-1'; stop; start; q "CREATE DATABASE ancien TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'fr_FR'"`,
    holds: `q 'SELECT 1' ancien`,
  },
  {
    name: 'a column with a collation',
    script: `locale_gen 'sv_SE.UTF-8 UTF-8'; stop; start; q "CREATE COLLATION swedish (locale = 'sv_SE.utf8'); CREATE TABLE names (name text COLLATE swedish); INSERT INTO names VALUES ('a'), ('b')"`,
    holds: `q 'SELECT * FROM names ORDER BY 1'`,
  },
  {
    name: 'a certificate of its own',
    set: 'tls',
    script: `${certificate('/etc/ssl/db', 'postgres')}; conf "ssl_cert_file = '/etc/ssl/db/cert.pem'"; conf "ssl_key_file = '/etc/ssl/db/key.pem'"`,
  },
  {
    name: 'a certificate behind links, for a group',
    set: 'tls',
    script: `groupadd certs; usermod -aG certs postgres; ${certificate('/etc/acme/archive', 'certs')}; mkdir /etc/acme/live; ln -s ../archive/cert.pem ../archive/key.pem /etc/acme/live/
    conf "ssl_cert_file = '/etc/acme/live/cert.pem'"; conf "ssl_key_file = '/etc/acme/live/key.pem'"`,
  },
  {
    name: 'an extension from a package',
    packages: ['postgresql-17-cron'],
    script: `apt-get -qy install postgresql-17-cron; conf "shared_preload_libraries = 'pg_cron, pg_stat_statements'"`,
  },
  {
    name: 'an extension by hand',
    script: `cp /usr/lib/postgresql/$version/lib/autoinc.so /usr/lib/postgresql/$version/lib/mine.so; q "CREATE FUNCTION mine() RETURNS trigger AS 'mine', 'autoinc' LANGUAGE c"`,
    holds: `q "LOAD 'mine'"`,
  },
  {
    name: 'a dictionary by hand',
    script: `echo 'db database' >/usr/share/postgresql/$version/tsearch_data/site.syn; q 'CREATE TEXT SEARCH DICTIONARY site (TEMPLATE = synonym, SYNONYMS = site)'`,
    holds: `q "SELECT ts_lexize('site', 'db')"`,
  },
  {
    name: 'logs in a folder of their own',
    script: `own /var/log/pg; conf 'logging_collector = on'; conf "log_directory = '/var/log/pg'"`,
  },
  {
    name: 'an archive by a script',
    set: 'archive',
    script: `own /backup /backup/wal; printf '#!/bin/sh\\ncp "$1" "$2"\\n' >/usr/local/bin/archive; chmod +x /usr/local/bin/archive
    conf 'archive_mode = on'; conf "archive_command = '/usr/local/bin/archive %p /backup/wal/%f'"`,
    holds: 'as /usr/local/bin/archive /etc/hostname /backup/wal/try',
  },
  {
    name: 'an archiver without a path',
    set: 'archive',
    script: `printf '#!/bin/sh\\n' >/usr/bin/shipper; chmod +x /usr/bin/shipper; echo far >/etc/shipper.conf
    conf 'archive_mode = on'; conf "archive_command = 'shipper push %p'"`,
    holds: 'shipper; cat /etc/shipper.conf',
  },
  {
    name: 'a second socket folder',
    set: 'socket',
    onBoth: returnsAtBoot('/run/site'),
    script: `echo 'd /run/site 755 postgres postgres' >/etc/tmpfiles.d/site.conf; systemd-tmpfiles --create site.conf; conf "unix_socket_directories = '/var/run/postgresql, /run/site'"`,
  },
  {
    name: 'a second cluster',
    script: `pg_createcluster -p 5440 --start $version second; as psql --cluster $version/second -c 'CREATE TABLE more ()'`,
    holds: `as psql --cluster $version/second -c 'TABLE more'`,
  },
  {
    name: 'a password for postgres',
    script: `q "ALTER ROLE postgres PASSWORD 'Admin-123'"; echo '*:*:*:postgres:Admin-123' | as tee ~postgres/.pgpass; chmod 600 ~postgres/.pgpass
    sed -i -E 's/^(local +all +postgres +)peer/\\1scram-sha-256/' $etc/pg_hba.conf`,
  },
  {
    name: 'a client that only /etc/hosts names',
    script: `echo '10.77.0.254 web1.shop.test' >>/etc/hosts; sed -i 's,10.77.0.254/32,.shop.test,' $etc/pg_hba.conf`,
  },
  { name: 'a last rule that rejects', script: `echo 'host all all 0.0.0.0/0 reject' >>$etc/pg_hba.conf` },
  {
    name: 'a time limit for statements',
    script: `conf "statement_timeout = '5s'"; conf "idle_session_timeout = '1min'"`,
  },
  {
    name: 'a nightly dump',
    script: `echo '0 3 * * * postgres pg_dumpall >/tmp/all.sql' >/etc/cron.d/dump`,
    named: jobIn('/etc/cron.d/dump'),
  },
  { name: 'an unlogged table', script: `q 'CREATE UNLOGGED TABLE carts ()'`, named: /unlogged table carts/ },
  {
    name: 'a synchronous standby',
    isRare: true,
    script: `q "ALTER ROLE app SET synchronous_commit = local"; conf "synchronous_standby_names = 'far'"`,
    named: /synchronous_standby_names/,
  },
]

const ofBoth: (Omit<Trait, 'kinds'> & Partial<Trait>)[] = [
  {
    name: 'datadir elsewhere',
    set: 'data',
    script: `stop; mv /var/lib/mysql /srv/mysql; conf 'datadir = /srv/mysql'; start`,
  },
  {
    name: 'datadir in [mariadb], with the old folder left',
    kinds: maria,
    set: 'data',
    script: `stop; cp -a /var/lib/mysql /srv/mysql; rm -r /var/lib/mysql/shop; conf 'datadir = /srv/mysql' mariadb; start`,
  },
  {
    name: 'a linked datadir',
    set: 'data',
    script: 'stop; mkdir /data; mv /var/lib/mysql /data/; ln -s /data/mysql /var/lib/; start',
  },
  {
    name: 'the redo log elsewhere',
    kinds: maria,
    script: `data=$(q 'SELECT @@datadir'); stop; own /srv/redo; mv $data/ib_logfile0 /srv/redo/; conf 'innodb_log_group_home_dir = /srv/redo'; start`,
  },
  {
    name: 'the binary log in a folder that is named like a database',
    kinds: ['mariadb on a disk'],
    set: 'binlog',
    isRare: true,
    script: `own /sales; conf 'log_bin = /sales/bin'; q 'CREATE DATABASE sales'`,
    named: /\/sales would be copied to .*, but that name is taken/,
  },
  { name: 'bind-address 0.0.0.0', set: 'address', script: `conf 'bind-address = 0.0.0.0'` },
  { name: 'bind-address of its own', set: 'address', script: `conf 'bind-address = 10.77.0.1'` },
  {
    name: 'bind-address at the end of my.cnf',
    set: 'address',
    script: `printf '[mysqld]\\nbind-address = 10.77.0.1\\n' >>/etc/mysql/my.cnf`,
  },
  { name: 'skip-networking', set: 'address', script: `conf skip-networking` },
  { name: 'port 3307', script: `conf 'port = 3307'`, port: 3307 },
  { name: 'another socket', script: `conf 'socket = /run/mysqld/mysql-site.sock'` },
  {
    name: 'quick commits',
    set: 'commits',
    script: `conf 'innodb_flush_log_at_trx_commit = 2'; conf 'sync_binlog = 0'`,
    holds: `[ $(q 'SELECT @@innodb_flush_log_at_trx_commit') = 1 ]`,
  },
  {
    name: 'quick commits in a late file',
    set: 'commits',
    script: `printf '[server]\\n[mysqld]\\ninnodb_flush_log_at_trx_commit = 0\\n' >$folder/zzz-tuning.cnf`,
    holds: `[ $(q 'SELECT @@innodb_flush_log_at_trx_commit') = 1 ]`,
  },
  {
    name: 'SET PERSIST for quick commits',
    kinds: mysql,
    set: 'commits',
    isRare: true,
    script: `q 'SET PERSIST innodb_flush_log_at_trx_commit = 2'`,
    named: /RESET PERSIST innodb_flush_log_at_trx_commit/,
  },
  {
    name: 'SET PERSIST for more clients',
    kinds: ['mysql'],
    script: `q 'SET PERSIST max_connections = 222'`,
    named: /SET PERSIST has set .*max_connections.* on alpha alone/,
  },
  {
    name: 'the binary log in /var/log/mysql',
    load: commits,
    set: 'binlog',
    kinds: maria,
    script: `own /var/log/mysql; conf 'log_bin = /var/log/mysql/mysql-bin.log'; conf 'server-id = 1'`,
  },
  {
    name: 'a binary log that is named after the host',
    load: commits,
    set: 'binlog',
    kinds: ['mariadb on a disk', 'mysql on a disk'],
    script: `sed -i '/^pid-file/d' $folder/*.cnf; conf log-bin`,
    holds: `q 'SELECT @@log_bin_basename' | grep /alpha-bin`,
  },
  {
    name: 'passwords that expire',
    kinds: ['mariadb', 'mysql'],
    script: `conf 'default_password_lifetime = 90'`,
    holds: `for user in $(q "SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) FROM mysql.user WHERE User LIKE 'tandem%'"); do q "SHOW CREATE USER $user" | grep 'EXPIRE NEVER'; done`,
  },
  {
    name: 'logs in a folder of their own',
    script: `own /var/log/db; conf 'log_error = /var/log/db/error.log'; conf 'slow_query_log = 1'; conf 'slow_query_log_file = /var/log/db/slow.log'`,
  },
  { name: 'a tmpdir of its own', set: 'tmpdir', script: `own /srv/dbtmp; conf 'tmpdir = /srv/dbtmp'` },
  {
    name: 'a tmpdir in memory',
    set: 'tmpdir',
    script: `echo 'd /dev/shm/mysql 750 mysql mysql' >/etc/tmpfiles.d/db.conf; systemd-tmpfiles --create db.conf; conf 'tmpdir = /dev/shm/mysql'`,
    onBoth: returnsAtBoot('/dev/shm/mysql'),
  },
  {
    name: 'two tmpdirs, one of which rc.local makes',
    set: 'tmpdir',
    script: `own /srv/dbtmp /dev/shm/sort; conf 'tmpdir = /srv/dbtmp:/dev/shm/sort'`,
    onBoth: returnsAtBoot('/dev/shm/sort'),
  },
  { name: 'a datadir that is a mount point', set: 'data', script: onOwnDisk('/var/lib/mysql'), needsDisk: true },
  {
    name: 'no doublewrite buffer',
    script: `conf 'innodb_doublewrite = 0'`,
    named: /innodb_doublewrite = OFF/,
    holds: `q "SHOW VARIABLES LIKE 'innodb_doublewrite'" | grep -w ON`,
  },
  {
    name: 'a default time zone by name',
    script: `q "USE mysql; INSERT INTO time_zone VALUES (900, 'N'); INSERT INTO time_zone_name VALUES ('Asia/Dubai', 900);
      INSERT INTO time_zone_transition_type VALUES (900, 0, 14400, 0, '+04')"; conf "default_time_zone = 'Asia/Dubai'"`,
    holds: `[ $(q 'SELECT @@time_zone') = Asia/Dubai ]`,
    set: 'zone',
  },
  {
    name: 'a setting of a plugin that only a table loads',
    kinds: maria,
    script: `q "INSTALL SONAME 'query_response_time'"; conf 'query_response_time_stats = ON'`,
    holds: `[ $(q 'SELECT @@GLOBAL.query_response_time_stats') = 1 ]`,
  },
  { name: 'a former replica', kinds: ['mariadb'], script: `q "SET GLOBAL gtid_slave_pos = '0-1-48211'"` },
  {
    name: 'an account without a name for the network',
    kinds: ['mariadb', 'mysql'],
    script: `q "CREATE USER ''@'192.0.2.%', ''@'10.77.0.0/255.255.255.252'"`,
  },
  {
    name: 'a backslash in the name of a table with FLOAT',
    script: `q 'CREATE TABLE shop.\`in\\out\` (id INT PRIMARY KEY, size FLOAT); INSERT INTO shop.\`in\\out\` VALUES (1, 1.5)'`,
    holds: `[ $(q 'SELECT size FROM shop.\`in\\out\`') = 1.5 ]`,
  },
  {
    name: 'a tail of a log in the datadir',
    kinds: ['mariadb on a disk', 'mysql on a disk'],
    isRare: true,
    script: `conf 'general_log = ON'; conf 'general_log_file = all.log'`,
    last: `systemd-run -q --service-type=exec tail -F "$(q 'SELECT @@datadir')all.log"`,
    named: /tail \(process \d+\) uses/,
  },
  {
    name: 'local rules of AppArmor',
    script: `name=$(readlink /proc/$(systemctl show --value -p MainPID $unit)/exe | cut -c2- | tr / .); mkdir -p /etc/apparmor.d/local
    printf 'profile db {\\n  include <local/%s>\\n}\\n' $name >/etc/apparmor.d/$name; echo '/srv/** rwk,' >/etc/apparmor.d/local/$name`,
    holds: 'grep -r srv /etc/apparmor.d/local',
  },
  {
    name: 'a certificate of its own',
    set: 'tls',
    script: `${certificate('/etc/ssl/db', 'mysql')}; conf 'ssl_cert = /etc/ssl/db/cert.pem'; conf 'ssl_key = /etc/ssl/db/key.pem'`,
  },
  {
    name: 'only TLS',
    needsTls: true,
    set: 'tls',
    script: `${certificate('/etc/mysql/tls', 'mysql')}; conf 'ssl_cert = /etc/mysql/tls/cert.pem'; conf 'ssl_key = /etc/mysql/tls/key.pem'; conf 'require_secure_transport = ON'`,
  },
  {
    name: 'an event',
    script: `conf 'event_scheduler = ON'; q 'CREATE EVENT shop.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO shop.notes (at) VALUES (NOW())'`,
    holds: `count() { q 'SELECT COUNT(*) FROM shop.notes'; }; before=$(count); for _ in $(seq 30); do [ $(count) = $before ] || exit 0; sleep 1; done; exit 1`,
  },
  {
    name: 'an audit plugin',
    kinds: maria,
    script: `own /var/log/audit-db; conf 'plugin_load_add = server_audit'; conf 'server_audit_logging = ON'; conf 'server_audit_events = CONNECT'; conf 'server_audit_file_path = /var/log/audit-db/audit.log'`,
  },
  {
    name: 'a plugin from a package',
    kinds: maria,
    packages: ['mariadb-plugin-provider-lz4'],
    script: `apt-get -qy install mariadb-plugin-provider-lz4; conf 'innodb_compression_algorithm = lz4'`,
  },
  { name: 'rules for passwords', kinds: maria, script: `q "INSTALL SONAME 'simple_password_check'"` },
  {
    name: 'encrypted tables',
    kinds: maria,
    script: `own /etc/dbkeys; echo "1;$(openssl rand -hex 32)" >/etc/dbkeys/keys; conf 'plugin_load_add = file_key_management'; conf 'file_key_management_filename = /etc/dbkeys/keys'
    stop; start; q 'ALTER TABLE shop.orders ENCRYPTED = YES'`,
  },
  {
    name: 'an init_file',
    script: `mkdir -p /opt/site; echo 'SET GLOBAL max_connections = 77;' >/opt/site/init.sql; conf 'init_file = /opt/site/init.sql'`,
    holds: `[ $(q 'SELECT @@max_connections') = 77 ]`,
  },
  {
    name: 'an included file elsewhere',
    script: `mkdir -p /opt/site; printf '[mysqld]\\nwait_timeout = 777\\n' >/opt/site/db.cnf; echo '!include /opt/site/db.cnf' >$folder/80-site.cnf`,
    holds: `[ $(q 'SELECT @@GLOBAL.wait_timeout') = 777 ]`,
  },
  {
    name: 'a client that only /etc/hosts names',
    set: 'names',
    script: `echo '10.77.0.254 web1' >>/etc/hosts; q "RENAME USER app@'10.77.0.254' TO app@web1"`,
  },
  { name: 'ANSI quotes', script: `conf 'sql_mode = ANSI_QUOTES,STRICT_ALL_TABLES'` },
  { name: 'skip-name-resolve', set: 'names', script: 'conf skip-name-resolve' },
  { name: 'names in lower case', kinds: maria, script: `conf 'lower_case_table_names = 1'` },
  {
    name: 'a trigger and a view',
    script: `q 'CREATE VIEW shop.last AS SELECT MAX(id) FROM shop.orders; CREATE TRIGGER shop.noted AFTER DELETE ON shop.orders FOR EACH ROW INSERT INTO shop.notes (at) VALUES (NOW())'`,
    holds: `q 'SELECT * FROM shop.last'`,
  },
  {
    name: 'a password for root',
    script: `q "ALTER USER root@localhost IDENTIFIED BY 'Admin-1234'"; printf '[client]\\nuser = root\\npassword = Admin-1234\\n' >/root/.my.cnf`,
  },
  {
    name: 'a nightly dump',
    script: `printf '#!/bin/sh\\nmysqldump -A >/tmp/all.sql\\n' >/usr/local/bin/backup; chmod +x /usr/local/bin/backup; echo '0 3 * * * /usr/local/bin/backup' | crontab -`,
    named: /of \/var\/spool\/cron\/crontabs\/root on alpha/,
  },
  {
    name: 'a job of root that writes',
    isRare: true,
    script: `echo '0 4 * * * root mysql -e "ANALYZE TABLE shop.notes"' >/etc/cron.d/purge`,
    named: jobIn('/etc/cron.d/purge'),
  },
  {
    name: 'a table in memory',
    kinds: ['mariadb', 'mysql'],
    isRare: true,
    script: `q 'CREATE TABLE shop.sessions (id INT) ENGINE = MEMORY'`,
    named: /sessions/,
  },
  {
    name: 'a source of its own',
    kinds: maria,
    isRare: true,
    script: `conf 'server-id = 7'; conf skip-slave-start; q "CHANGE MASTER TO MASTER_HOST = '10.77.0.254'"`,
    named: /set up as a replica/,
  },
  {
    name: 'a table of MyISAM',
    isRare: true,
    script: `q 'CREATE TABLE shop.visits (id INT) ENGINE = MyISAM'`,
    named: /visits/,
  },
]

const site = (text: string) => `printf '${text}\\n' >>/etc/apache2/conf-enabled/site.conf`

const ofNagios: Omit<Trait, 'kinds'>[] = [
  {
    name: 'objects in a folder elsewhere',
    script: `mkdir -p /opt/site/objects; watch far '$USER1$/check_dummy 0' /opt/site/objects/far.cfg; echo cfg_dir=/opt/site/objects >>$etc/nagios.cfg`,
    holds: 'grep -q far /var/*/nagios4/objects.cache',
  },
  {
    name: 'plugins in $USER2$',
    script: `plugin /opt/plugins/check_shop; echo '$USER2$=/opt/plugins' >>$etc/resource.cfg; watch shop '$USER2$/check_shop'`,
    holds: '/opt/plugins/check_shop',
  },
  {
    name: 'a plugin with a full path',
    script: 'plugin /usr/local/bin/check_site; watch site /usr/local/bin/check_site',
    holds: '/usr/local/bin/check_site',
  },
  {
    name: 'a plugin beside those of the packages',
    script: `plugin /usr/lib/nagios/plugins/check_own; watch own '$USER1$/check_own'`,
    holds: '/usr/lib/nagios/plugins/check_own',
  },
  {
    name: 'a plugin from a package',
    packages: ['nagios-nrpe-plugin'],
    script: `apt-get -qy --no-install-recommends install nagios-nrpe-plugin; watch remote '$USER1$/check_nrpe -H 127.0.0.1'`,
    holds: '[ -x /usr/lib/nagios/plugins/check_nrpe ]',
  },
  {
    name: 'the log in a folder of its own',
    script:
      'own /srv/log/nagios /srv/log/nagios/old; conf log_file=/srv/log/nagios/nagios.log; conf log_archive_path=/srv/log/nagios/old',
    holds: '[ -s /srv/log/nagios/nagios.log ]',
  },
  {
    name: 'performance data in a spool',
    script: `own /var/spool/perf; conf process_performance_data=1; conf service_perfdata_file=/var/spool/perf/services`,
    holds: '[ -f /var/spool/perf/services ]',
  },
  {
    name: 'results in memory',
    script: `echo 'd /run/results 755 nagios nagios' >/etc/tmpfiles.d/results.conf; systemd-tmpfiles --create results.conf; conf check_result_path=/run/results`,
  },
  {
    name: 'a linked state folder',
    script: 'stop; mkdir /data; mv /var/lib/nagios4 /data/; ln -s /data/nagios4 /var/lib/; start',
  },
  {
    name: 'pages with a certificate',
    script: `${certificate('/etc/ssl/web', 'root')}; a2enmod -q ssl
    ${site('<VirtualHost *:443>\\nSSLEngine on\\nSSLCertificateFile /etc/ssl/web/cert.pem\\nSSLCertificateKeyFile /etc/ssl/web/key.pem\\n</VirtualHost>')}`,
    holds: 'openssl s_client -connect 10.77.0.100:443 </dev/null 2>&1 | grep -q db.example.com',
  },
  {
    name: 'a log of Apache elsewhere',
    script: `mkdir -p /srv/weblog; ${site('CustomLog /srv/weblog/all.log common')}`,
  },
  {
    name: 'a module of Apache from a package',
    packages: ['libapache2-mod-xsendfile'],
    script: 'apt-get -qy install libapache2-mod-xsendfile',
  },
  {
    name: 'the saved state elsewhere',
    isRare: true,
    script: `stop; own /srv/state; mv /var/lib/nagios4/retention.dat /srv/state/; ln -s /srv/state/retention.dat /var/lib/nagios4/; conf state_retention_file=/srv/state/retention.dat; start`,
    named: /keeps data in \/srv\/state/,
  },
]

const ofAll: (Omit<Trait, 'kinds'> & Partial<Trait>)[] = [
  { name: 'an application that wants it', script: application('Wants'), named: /app-Wants.service on alpha/ },
  { name: 'an application that requires it', script: application('Requires'), named: /app-Requires.service on alpha/ },
  {
    name: 'a limit of the kernel',
    script: `mkdir -p /etc/sysctl.d; echo 'kernel.shmmni = 8192' >/etc/sysctl.d/90-db.conf`,
    named: /boot of beta does not set [^;]*kernel.shmmni=8192/,
    isOfAlpha: true,
  },
  { name: 'limits in a drop-in', script: dropIn('LimitNOFILE=32768') },
  { name: 'an EnvironmentFile', script: `echo TZ=UTC >/etc/site.env; ${dropIn('EnvironmentFile=/etc/site.env')}` },
  {
    name: 'a script before the start',
    script: `printf '#!/bin/sh\\n' >/usr/local/sbin/before-db; chmod +x /usr/local/sbin/before-db; ${dropIn('ExecStartPre=/usr/local/sbin/before-db')}`,
  },
  {
    name: 'a time zone',
    set: 'zone',
    kinds: [...both, 'nagios'],
    script: 'ln -sf /usr/share/zoneinfo/Asia/Tokyo /etc/localtime',
    named: /set-timezone Asia\/Tokyo/,
    clashesWith: 'an event',
    isOfAlpha: true,
  },
  {
    name: 'a timer for its backup',
    kinds: databases,
    script: `printf '[Service]\\nExecStart=/usr/bin/env %s\\n' "$(command -v pg_dumpall || command -v mysqldump || command -v mariadb-dump)" >/etc/systemd/system/backup.service
    printf '[Timer]\\nOnCalendar=yearly\\n[Install]\\nWantedBy=timers.target\\n' >/etc/systemd/system/backup.timer; systemctl daemon-reload; systemctl enable --now backup.timer`,
    named: jobIn('backup.timer'),
  },
]

export const traits: readonly Trait[] = [
  ...ofPostgresql.map(one => ({ kinds: pg, ...one })),
  ...ofBoth.map(one => ({ kinds: both, ...one })),
  ...ofNagios.map(one => ({ kinds: ['nagios' as const], ...one })),
  ...ofAll.map(one => ({ kinds: all, ...one })),
]
