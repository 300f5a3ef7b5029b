/** Debian's MediaWiki with Apache and PostgreSQL. */
import { aptInstall, password, type Service } from '../service.ts'

const packages = [
  'apache2',
  'libapache2-mod-php',
  'php-pgsql',
  'php-intl',
  'php-mbstring',
  'php-xml',
  'php-curl',
  'postgresql',
  'mediawiki',
]

const logIn = `jar=$(mktemp); api() { curl -fsS -m 60 -b $jar -c $jar --resolve wiki.test:80:$server -d format=json "$@" http://wiki.test/mediawiki/api.php; }
token() { api -d "action=query&meta=tokens&type=$1" | grep -oE '[0-9a-f]{32,}'; }
api -d "action=clientlogin&username=Anna&password=${password}&loginreturnurl=http://wiki.test/&logintoken=$(token login)%2B%5C" | grep -q PASS`

export const mediawiki: Service = {
  packages,
  install: `${aptInstall(packages)}
runuser -u postgres -- psql -q -c "CREATE ROLE wiki LOGIN PASSWORD '${password}'" -c 'CREATE DATABASE wiki OWNER wiki'
php /var/lib/mediawiki/maintenance/run.php install --dbtype postgres --dbserver localhost --dbname wiki --dbuser wiki --dbpass ${password} \\
  --server http://wiki.test --scriptpath /mediawiki --confpath /etc/mediawiki --pass ${password} Wiki Anna >/dev/null
echo 'ServerName wiki.test' >/etc/apache2/conf-enabled/name.conf; systemctl restart apache2`,
  options: '--service postgresql --service apache2',
  write: `${logIn}; api -d "action=edit&title=Words&appendtext=%0A$word&token=$(token csrf)%2B%5C" | grep -q Success`,
  read: `${logIn}; curl -fsS -b $jar --resolve wiki.test:80:$server 'http://wiki.test/mediawiki/index.php?title=Words&action=raw'`,
}
