import { expect, test } from 'vitest'
import { withoutSecrets } from '../../src/common/secretText.ts'
import { lastLine } from '../../src/system/ran.ts'

test.each([
  ['cannot connect to mysql://shop:Zq1@db/shop', 'cannot connect to mysql://shop:***@db/shop'],
  ['redis://:zq/x@cache:6379 refused', 'redis://:***@cache:6379 refused'],
  ['host=db user=shop password=zq port=5432', 'host=db user=shop password=*** port=5432'],
  [`DB_PASSWORD="zq two" is wrong`, 'DB_PASSWORD=*** is wrong'],
  ['{"user": "shop", "password": "zq two", "port": 1}', '{"user": "shop", "password": "***", "port": 1}'],
  [`'api_key' => 'zq'`, `'api_key' => '***'`],
  ['password = zq', 'password = ***'],
  ['  password: zqword', '  password: ***'],
  ['bad token: zq-7 for shop', 'bad token: *** for shop'],
  ['failed: app --password zq --port 1', 'failed: app --password *** --port 1'],
  ['failed: mysql -u shop -pzq shop', 'failed: mysql -u shop -p*** shop'],
  ['failed: curl -u shop:zq http://db/', 'failed: curl -u shop:*** http://db/'],
  ['dial shop:zq@tcp(db:3306)/shop', 'dial shop:***@tcp(db:3306)/shop'],
  ['Authorization: Basic enE6enE=', 'Authorization: Basic ***'],
  ['GET https://api/v1?token=zq failed', 'GET https://api/v1?token=*** failed'],
  [`near CREATE USER a IDENTIFIED BY 'zq'`, `near CREATE USER a IDENTIFIED BY '***'`],
  ['r0.res:3: shared-secret "zq";', 'r0.res:3: shared-secret "***";'],
  [`key ${'ab'.repeat(32)}`, 'key ***'],
  [
    '-----BEGIN EC PRIVATE KEY-----\nzq\n-----END EC PRIVATE KEY-----',
    '-----BEGIN EC PRIVATE KEY-----***-----END EC PRIVATE KEY-----',
  ],
])('hides the secret in %j', (said, shown) => {
  expect(withoutSecrets(said)).toBe(shown)
  expect(withoutSecrets(shown)).toBe(shown)
})

test.each([
  `Access denied for user 'shop'@'db' (using password: YES)`,
  'FATAL: password authentication failed for user "shop"',
  'cat: /etc/passwd: Permission denied',
  'cannot read the password: No such file or directory',
  'password=@/etc/ha.d/fence.key',
  'mkdir -p /run/shop; ssh -p 22 db',
  'listening on http://[::1]:8080/health',
  'mysqld is running as pid 7',
])('keeps %j', said => expect(withoutSecrets(said)).toBe(said))

test('the last words have neither a secret that their cut would split, nor a mark that turns the text', () => {
  expect(lastLine(`${'x'.repeat(180)},mysql://shop:zq${'z'.repeat(30)}@db`)).not.toContain('zq')
  expect(lastLine('a\u202eb')).toBe('a b')
})
