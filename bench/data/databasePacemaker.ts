/** MariaDB or MySQL under Pacemaker with qdevice and sbd, on hosts made of namespaces. */
import { runIn } from '../../test/hosts/host.ts'
import { until } from '../../test/hosts/shell.ts'
import type { NodeTestbed } from '../../test/integration/nodeTestbed.ts'
import type { Member } from '../../test/mysql/member.ts'
import { inDialect, isMysql, product, programOf } from '../../test/mysql/products.ts'
import { serviceAddress } from '../../test/mysql/wholePair.ts'
import { putFile, spawnConfined } from '../products/confinement.ts'
import { corosyncConf, keys, pending, prepareHost, primitive, startDaemons } from '../products/pacemaker.ts'
import { qdevice, qnetd, waitForSbd } from './pacemaker.ts'
import type { PacemakerPlayer } from './pair.ts'

/** The least that a promotion must do. The agents of ClusterLabs do more, and use statements that MySQL 8.4 no longer has. */
const roleScript = ({ server }: Member): string => `#!/bin/sh
sql() { '${programOf(product(), isMysql() ? 'mysql' : 'mariadb')}' --no-defaults -u root -S '${server.socket}' -Ne "$1"; }
case $1 in
start) sql '${inDialect('STOP SLAVE')}; SET GLOBAL read_only = OFF' ;;
stop) sql 'SET GLOBAL read_only = ON' ;;
status) [ "$(sql 'SELECT @@read_only + 0')" = 0 ] || exit 3 ;;
esac
`

/** A new cluster would wait 20 s for a coordinator. `dc-deadtime` has its default again before the fault. */
const firstCib = `<cib validate-with="pacemaker-3.0" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config>${keys('cluster_property_set', 'options', { ...waitForSbd, 'dc-deadtime': '2s' })}</crm_config>
<nodes/><resources/><constraints/>
</configuration></cib>`

const group = `<group id="database">
  ${keys('meta_attributes', 'database', { 'resource-stickiness': 100 })}
  ${primitive('role', 'lsb:role', {}, 15)}
  ${primitive('IPaddr2', 'ocf:heartbeat:IPaddr2', { ip: serviceAddress, cidr_netmask: 24, nic: 'eth0' }, 10)}
</group>`

/** sbd must never open a watchdog of this machine. */
const sbdAndPacemaker =
  'set -a; . /etc/default/sbd; SBD_WATCHDOG_DEV=/dev/null; sbd -p /run/sbd.pid watch && exec pacemakerd'

async function replicate(primary: Member, replica: Member): Promise<void> {
  const source = `MASTER_HOST = '${primary.server.host}', MASTER_USER = 'repl', MASTER_PASSWORD = 'repl-secret'`
  const position = isMysql() ? 'SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1' : 'MASTER_USE_GTID = slave_pos'
  await primary.server.run('SET GLOBAL read_only = OFF', 'SET GLOBAL rpl_semi_sync_master_enabled = ON')
  await replica.server.run(`CHANGE MASTER TO ${source}, ${position}`, 'START SLAVE')
}

/** The two hosts must have had `prepareHost` before the start of their servers. */
export async function underPacemaker(
  testbed: NodeTestbed,
  primary: Member,
  replica: Member,
  { tokenMs }: PacemakerPlayer,
): Promise<void> {
  const third = testbed.node('third').host
  await prepareHost(third)
  spawnConfined(third, qnetd(third.address, '/run'), 'qnetd.log')
  await replicate(primary, replica)
  const hosts = [primary.node.host, replica.node.host]
  const conf = corosyncConf(hosts, qdevice(third.address, true), tokenMs)
  for (const member of [primary, replica]) {
    const { host } = member.node
    await putFile(host, '/etc/init.d/role', roleScript(member))
    await putFile(host, '/var/lib/pacemaker/cib/cib.xml', firstCib)
    await runIn(host, ['sh', '-ec', 'chmod +x /etc/init.d/role; chown -R hacluster: /var/lib/pacemaker'])
    await startDaemons(host, conf, ['mkdir /run/corosync-qdevice; exec corosync-qdevice -f', sbdAndPacemaker])
  }
  const untilRunning = (resources: number): Promise<unknown> =>
    until(`Pacemaker with ${resources} resources`, 60_000, async () => !(await pending(hosts, resources)), 500)
  await untilRunning(0)
  await runIn(primary.node.host, ['crm_attribute', '--name', 'dc-deadtime', '--delete'])
  await runIn(primary.node.host, ['cibadmin', '--create', '--scope', 'resources', '--xml-text', group])
  await untilRunning(2)
}
