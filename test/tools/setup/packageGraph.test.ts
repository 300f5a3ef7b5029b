import { expect, test } from 'vitest'
import { belongingsOf, readInstallation } from '../../../src/tools/setup/packageGraph.ts'

const unit = (name: string) => `/usr/lib/systemd/system/${name}.service`

const packages = {
  bash: { priority: 'yes required', files: ['/etc/default', '/etc/logrotate.d'] },
  openssl: { files: ['/etc/ssl', '/etc/ssl/private'] },
  libxml2: { section: 'libs' },
  'php8.4-fpm': {
    source: 'php8.4',
    needs: 'php8.4-common (= 1), libxml2',
    files: [unit('php8.4-fpm'), '/etc/php/8.4/fpm', '/etc/logrotate.d/php', '/etc/default/php'],
  },
  'php8.4-common': { source: 'php8.4', provides: 'phpapi-2024' },
  'php8.4-gd': { source: 'php8.4', needs: 'php8.4-common' },
  'php-redis': { needs: 'phpapi-2024' },
  'php-daemon': { needs: 'php8.4-common', files: [unit('php-daemon')] },
  xmlstarlet: { needs: 'libxml2' },
  blog: {
    needs: 'apache2 | httpd, php8.4-gd',
    recommends: 'mariadb-server, blog-theme',
    files: ['/etc/blog/a.php', '/var/lib/blog'],
  },
  'blog-theme': {},
  nginx: { provides: 'httpd', files: [unit('nginx'), '/etc/nginx/nginx.conf'] },
  apache2: { provides: 'httpd', files: [unit('apache2'), '/etc/apache2/apache2.conf'] },
  'mariadb-server': { files: [unit('mariadb')] },
  postfix: { files: [unit('postfix'), '/etc/postfix'] },
  certbot: { files: [unit('certbot'), '/etc/letsencrypt'] },
}

const lines = Object.entries(packages).flatMap(([name, one]: [string, Record<string, string | string[]>]) => [
  [
    'package',
    name,
    '1',
    one['source'] ?? name,
    one['section'] ?? 'web',
    one['priority'] ?? 'no optional',
    one['needs'],
    one['recommends'],
    one['provides'],
  ].join('\t'),
  ...[one['files'] ?? []].flat().map(path => `file\t${name}\t${path}`),
])
const active = ['php8.4-fpm', 'nginx', 'postfix'].map(name => `active\t${name}.service`)
const uses = {
  main: ['php8.4-fpm', 'nginx'],
  served: ['blog'],
  loaded: ['libxml2'],
  named: ['postfix', 'certbot', 'bash'],
}
const found = belongingsOf(readInstallation([...lines, ...active]), uses, ['php8.4-fpm.service', 'nginx.service'])

test('a group has its modules and what it serves or names, but no other service and no other user of its libraries', () =>
  expect(found.packages.toSorted()).toEqual(
    ['blog', 'blog-theme', 'certbot', 'nginx', 'php-redis', 'php8.4-common', 'php8.4-fpm', 'php8.4-gd'].toSorted(),
  ))

test('it has the folders of these packages, but of a shared folder only its own file', () => {
  expect(found.settings.toSorted()).toEqual([
    '/etc/blog',
    '/etc/default/php',
    '/etc/letsencrypt',
    '/etc/nginx',
    '/etc/php',
  ])
  expect(found.folders).toEqual(['/var/lib/blog'])
  const named = ['/etc/shop/tls/key', '/etc/ssl/private/shop.key', '/etc/ssl/private', '/etc/ssh/key', '/etc/postfix']
  expect(named.map(found.settingOf)).toEqual([
    '/etc/shop',
    '/etc/ssl/private/shop.key',
    undefined,
    undefined,
    undefined,
  ])
})

test('rpm names the source with its version, and a library by its name', () => {
  const [one] = readInstallation([
    'package\thttpd-libs\t2.4-1.el9\thttpd-2.4-1.el9.src.rpm\t\t\tlibc.so.6()(64bit),\t\t',
  ]).packages.values()
  expect(one).toMatchObject({ source: 'httpd', isLibrary: true, needs: [['libc.so.6()(64bit)']] })
})
