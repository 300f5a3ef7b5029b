/** Other people's OCF agents and units, as Debian's packages install them. The parameters follow the cases of `ocft`, where it has some. */

export interface Row {
  readonly name: string
  /** What stands behind the address in haresources. `ADDRESS` stands for the address of the group, here and below. */
  readonly resource: string
  /** The resource is the address. */
  readonly isAddress?: true
  /** Typed on both hosts. */
  readonly prepare?: string
  /** A client, which succeeds if it is served. */
  readonly client: string
  /** Kills the main process, or undoes what the agent has done. */
  readonly kill: string
  /** The file that the waiting node lacks. */
  readonly program: string
}

export const packages = [
  ...['resource-agents', 'psmisc', 'curl', 'apache2', 'nginx', 'haproxy', 'mariadb-server', 'postgresql'],
  ...['redis-server', 'bind9', 'bind9-utils', 'bind9-host', 'postfix', 'bsd-mailx', 'libpam-systemd'],
]

/** Runs on both hosts, for agents that start no server. It serves the files in /srv, and says from which address it would call out. */
export const fileServer = `require('http').createServer((request, answer) => {
  const socket = require('dgram').createSocket('udp4')
  socket.connect(9, '10.77.0.254', () => {
    const source = socket.address().address
    socket.close()
    require('fs').readFile('/srv' + request.url, (_, text) => answer.end(request.url === '/source' ? source : text))
  })
}).listen(8000)`

const curl = 'curl -fsS --max-time 1'
const agentFile = (name: string) => `/usr/lib/ocf/resource.d/heartbeat/${name}`
const killMain = (pidFile: string) => `kill -KILL $(head -n 1 ${pidFile})`
const killUnit = (unit: string) => `systemctl kill --kill-whom=main --signal=KILL ${unit}`

const apache = { client: `${curl} ADDRESS`, program: '/usr/sbin/apache2' }
const nginx = {
  prepare: `sed -i 's/80 default_server/8080/' /etc/nginx/sites-available/default`,
  client: `${curl} ADDRESS:8080`,
  program: '/usr/sbin/nginx',
}
const mariadb = {
  prepare: `printf '[mysqld]\\nbind-address=0.0.0.0\\nskip-name-resolve\\n' >/etc/mysql/mariadb.conf.d/99.cnf
    systemctl start mariadb; mariadb -e 'create user client'; systemctl stop mariadb`,
  client: `mariadb --no-defaults --skip-ssl --connect-timeout=1 -h ADDRESS -u client -e 'select 1'`,
  program: '/usr/sbin/mariadbd',
}
const postgresql = {
  prepare: `cd /etc/postgresql/*/main; echo "listen_addresses='*'" >>postgresql.conf; echo 'host all all 10.77.0.0/24 trust' >>pg_hba.conf`,
  client: `PGCONNECT_TIMEOUT=2 psql -h ADDRESS -U postgres -c 'select 1'`,
  kill: killMain('/var/lib/postgresql/*/main/postmaster.pid'),
}

export const agents: readonly Row[] = [
  {
    name: 'IPaddr2',
    resource: 'ocf::heartbeat:IPaddr2::ip=ADDRESS::cidr_netmask=24::nic=eth0',
    isAddress: true,
    client: `${curl} ADDRESS:8000`,
    kill: 'ip address del ADDRESS/24 dev eth0',
    program: agentFile('IPaddr2'),
  },
  {
    name: 'Filesystem',
    resource: 'ocf::heartbeat:Filesystem::device=/srv/disk::directory=/srv/mounted::fstype=none::options=bind',
    prepare: 'mkdir /srv/disk /srv/mounted; echo here >/srv/disk/file',
    client: `${curl} ADDRESS:8000/mounted/file | grep here`,
    kill: 'umount /srv/mounted',
    program: '/usr/bin/fuser',
  },
  {
    name: 'apache',
    resource: 'ocf::heartbeat:apache::configfile=/etc/apache2/apache2.conf',
    ...apache,
    kill: killMain('/run/apache2/apache2.pid'),
  },
  { name: 'nginx', resource: 'ocf::heartbeat:nginx', ...nginx, kill: killMain('/run/nginx.pid') },
  {
    name: 'mysql',
    resource: 'ocf::heartbeat:mysql',
    ...mariadb,
    kill: 'kill -KILL $(pidof mariadbd)',
    program: '/usr/bin/mysqld_safe',
  },
  {
    name: 'pgsql',
    resource:
      'ocf::heartbeat:pgsql::pgctl=/usr/lib/postgresql/VERSION/bin/pg_ctl::pgdata=/var/lib/postgresql/VERSION/main' +
      '::config=/etc/postgresql/VERSION/main/postgresql.conf::socketdir=/var/run/postgresql',
    ...postgresql,
    program: '/usr/lib/postgresql/VERSION/bin/pg_ctl',
  },
  {
    name: 'named',
    resource: 'ocf::heartbeat:named::named_user=bind',
    prepare: `echo 'zone "localhost" { type primary; file "/etc/bind/zone"; };' >/etc/bind/named.conf.zone
      printf '$TTL 60\\n@ SOA @ root 1 60 60 60 60\\n@ NS @\\n@ A 127.0.0.1\\n' >/etc/bind/zone
      printf 'options { directory "/var/cache/bind"; recursion no; dnssec-validation no; };\\ninclude "/etc/bind/named.conf.zone";\\n' >/etc/bind/named.conf`,
    client: 'host -W 1 -t A localhost ADDRESS | grep "has address"',
    kill: 'kill -KILL $(pidof named)',
    program: '/usr/sbin/named',
  },
  {
    name: 'postfix',
    resource: 'ocf::heartbeat:postfix',
    prepare: 'postconf -e inet_interfaces=all smtpd_peername_lookup=no myhostname=mail.example',
    client: `${curl} -X NOOP smtp://ADDRESS`,
    kill: killMain('/var/spool/postfix/pid/master.pid'),
    program: '/usr/sbin/postfix',
  },
  {
    name: 'Route',
    resource: 'ocf::heartbeat:Route::destination=10.99.0.0/24::gateway=10.77.0.254',
    client: `${curl} --interface 10.99.0.1 ADDRESS:8000`,
    kill: 'ip route del 10.99.0.0/24',
    program: agentFile('Route'),
  },
  {
    name: 'IPsrcaddr',
    resource: 'ocf::heartbeat:IPsrcaddr::ipaddress=ADDRESS::cidr_netmask=24',
    client: `${curl} ADDRESS:8000/source | grep -x ADDRESS`,
    kill: 'ip route replace default via 10.77.0.253 dev eth0 onlink',
    program: agentFile('IPsrcaddr'),
  },
  {
    name: 'MailTo',
    resource: 'ocf::heartbeat:MailTo::email=root@localhost',
    prepare: `printf '#!/bin/sh\\ncat >/srv/mail\\n' >/usr/local/bin/to-file; chmod +x /usr/local/bin/to-file
      echo 'set sendmail=/usr/local/bin/to-file' >>/etc/mail.rc`,
    client: `${curl} ADDRESS:8000/mail | grep Takeover`,
    kill: 'rm /srv/mail /run/resource-agents/MailTo*',
    program: '/usr/bin/mail',
  },
  {
    name: 'symlink',
    resource: 'ocf::heartbeat:symlink::link=/srv/link::target=/srv/target',
    prepare: 'echo here >/srv/target',
    client: `${curl} ADDRESS:8000/link | grep here`,
    kill: 'rm /srv/link',
    program: agentFile('symlink'),
  },
]

export const units: readonly Row[] = [
  { name: 'apache2', resource: 'apache2', ...apache, kill: killUnit('apache2'), program: '/usr/sbin/apachectl' },
  { name: 'nginx', resource: 'nginx', ...nginx, kill: killUnit('nginx') },
  { name: 'mariadb', resource: 'mariadb', ...mariadb, kill: killUnit('mariadb') },
  { name: 'postgresql', resource: 'postgresql', ...postgresql, program: '/usr/bin/pg_ctlcluster' },
  {
    name: 'haproxy',
    resource: 'haproxy',
    prepare: `printf 'frontend front\\n bind :8081\\n http-request return status 200\\n' >>/etc/haproxy/haproxy.cfg`,
    client: `${curl} ADDRESS:8081`,
    kill: killUnit('haproxy'),
    program: '/usr/sbin/haproxy',
  },
  {
    name: 'redis-server',
    resource: 'redis-server',
    prepare: `printf 'bind 0.0.0.0\\nprotected-mode no\\n' >>/etc/redis/redis.conf`,
    client: 'timeout 1 redis-cli -h ADDRESS ping | grep PONG',
    kill: killUnit('redis-server'),
    program: '/usr/bin/redis-server',
  },
]
