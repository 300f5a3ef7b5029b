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

test.each(
  String.raw`Command '['false', '--password', 'zq9x']' returned non-zero exit status 1.
Command '['mysql', '-u', 'root', '-pzq9x']' returned non-zero exit status 1.
connect failed ${'\x1b'}[36mpassword${'\x1b'}[0m=zq9x
{"level":"fatal","msg":"bad config {\"password\":\"zq9x\"}"}
[password] => zq9x
$db['password'] = 'zq9x';
define('DB_PASSWORD', 'zq9x');
<password>zq9x</password>
SET PASSWORD FOR 'a'@'b' = PASSWORD('zq9x')
machine x login bob password zq9x
+ /usr/bin/mysqladmin -uroot '-pzq9x!' ping
curl -su admin:zq9x http://a/
{"Authorization":"Basic zq9xzq9x=="}
proxy_set_header Authorization "Basic zq9xzq9x==";
https://ghp_zq9xzq9x@example.com/a/b.git/
https://example.com/a?key=zq9x&sig=zq9x
https://hooks.slack.com/services/T000/B000/zq9xzq9x
https://example.com/bot123456:zq9xzq9x/sendMessage
>>> 'requirepass zq9x extra'
masterauth zq9x
stats auth admin:zq9x
wsrep_sst_auth=sst:zq9x
APP_KEY=base64:zq9x DB_PW=zq9x REDISCLI_AUTH=zq9x
ldapsearch -x -w zq9x
smbclient //fs/share -U bob%zq9x
mongosh -u admin -p zq9x
docker login -p zq9x
snmpget -v2c -c zq9x db
sqlplus -L scott/zq9x@orcl
#0 db.php(12): PDO->__construct('mysql:host=db;d...', 'shop', 'zq9x')`.split('\n'),
)('hides the secret in %s', said => expect(withoutSecrets(said)).not.toContain('zq9x'))

test.each([
  "syntax error near unexpected token 'fi'",
  'proxy_pass "http://app:8080"',
  'error loading private_key: /etc/ssl/private/a.key',
  'docker run -u 1000:1000 shop',
  "Unknown device identified as 'sdb1'",
  'credentials = /etc/ha.d/database.cnf',
])('keeps %j too', said => expect(withoutSecrets(said)).toBe(said))

test('the last words have neither a secret that their cut would split, nor a mark that turns the text', () => {
  expect(lastLine(`${'x'.repeat(180)},mysql://shop:zq${'z'.repeat(30)}@db`)).not.toContain('zq')
  expect(lastLine('a\u202eb')).toBe('a b')
})
