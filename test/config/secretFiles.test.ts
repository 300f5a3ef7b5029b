import { expect, test } from 'vitest'
import { modeFor } from '../../src/config/secretFiles.ts'

test.each([
  ['haresources', 'alpha app::password=zq'],
  ['haresources', 'alpha app::one \\\n Filesystem:://a/b::/c::cifs::user=me%zq'],
  ['haresources', 'alpha app::Zq7!x9'],
  ['haresources', '# alpha app::password=old'],
  ['ha.cf', 'fence alpha fence_ipmilan ip=10.0.0.1 password=zq'],
  ['ha.cf', 'alert program /usr/local/bin/page https://hooks.example/T0/Zq8pathToken9'],
  ['ha.cf', 'respawn root /usr/bin/agent --token zq1'],
  ['agents.ini', '[web]\ncheck = command /usr/bin/probe --password=zq'],
  ['agents.ini', '[notify::a]\non_active.alpha = command /usr/bin/mysql -pzq1'],
  ['agents.ini', '[mysqlrole]\nreplication_password = zq'],
  ['ha.cf', '#stonith_host * baytech 10.0.0.3 admin zq'],
  ['ha.cf', 'alert program /usr/bin/snmptrap -v2c -c Zq9x nms'],
  ['agents.ini', '[web]\n#check = command /usr/bin/mysqladmin -uroot -pZq9x ping'],
  ['agents.ini', '[mysqlrole]\n; password = zq'],
  ['agents.ini', '[web]\ncheck = command /usr/bin/curl -su admin:Zq9x http://localhost/'],
  ['agents.ini', '[web]\ncheck = http://me:zq@127.0.0.1/'],
])('%s with %j is closed', (name, text) => expect(modeFor(name, text)).toBe(0o600))

test.each([
  ['haresources', 'alpha name=web drbddisk::r0 Filesystem::/dev/drbd0::/srv::ext4 10.0.0.9/24/eth0 systemd::nginx'],
  ['ha.cf', '# A password: see the manual\nfence alpha fence_redfish ip=10.0.0.1 password=@/etc/ha.d/fence.key'],
  ['ha.cf', 'respawn hacluster /usr/lib/heartbeat/ipfail\nalert mail root@example.com'],
  [
    'agents.ini',
    '[postgresql]\ncheck = command /etc/ha.d/resource.d/check-postgresql postgresql\ncredentials = /etc/ha.d/a.cnf',
  ],
  ['resource.d/web', 'password=zq'],
])('%s with %j keeps its mode', (name, text) => expect(modeFor(name, text)).toBe(0o644))
