/** Gives eth1 of a simulated host to the real NetworkManager or systemd-networkd. */
import { existsSync } from 'node:fs'
import type { NodeTestbed, TestNode } from '../integration/nodeTestbed.ts'
import { ofHost } from '../needs.ts'
import { spawnIn } from './host.ts'
import { ownSystem, put, shell } from './ownSystem.ts'
import { until } from './shell.ts'

/** A folder with the unpacked packages of NetworkManager and its libraries, for a machine on which it must not be installed. */
const unpacked = process.env['TANDEM_NETWORK_MANAGER']

// No run installs it, because it would take over the network of the machine.
export const networkManager = ofHost(unpacked !== undefined || existsSync('/usr/sbin/NetworkManager'), 'NetworkManager')

async function startBus(node: TestNode): Promise<void> {
  // With a read-only /sys, neither program waits for udev.
  await shell(node, 'mount -t sysfs -o ro sysfs /sys; mkdir /run/dbus; ip addr flush dev eth1')
  spawnIn(node.host, ['dbus-daemon', '--system', '--nofork'], 'dbus.log')
  await until('the bus', 30_000, async () => (await shell(node, 'ls /run/dbus')).includes('system_bus_socket'))
}

/** @param ipv4 that section of the profile `lan`. */
export async function startNetworkManager(testbed: NodeTestbed, node: TestNode, ipv4: string): Promise<void> {
  await ownSystem(testbed, node)
  if (unpacked !== undefined) await shell(node, 'cp -a "$1/usr" "$1/etc" "$1/var" /', unpacked)
  const settings =
    '[main]\nplugins=keyfile\ndns=none\nhostname-mode=none\nno-auto-default=*\nauth-polkit=false\n[keyfile]\nunmanaged-devices=eth0\n'
  await put(node, '/etc/NetworkManager/NetworkManager.conf', `${settings}[device]\nmatch-device=eth1\nmanaged=1\n`)
  const profile = `[connection]\nid=lan\ntype=ethernet\ninterface-name=eth1\n[ipv4]\n${ipv4}\n[ipv6]\nmethod=disabled\n`
  await put(node, '/etc/NetworkManager/system-connections/lan.nmconnection', profile, '600')
  await startBus(node)
  spawnIn(node.host, ['NetworkManager', '--debug'], 'NetworkManager.log')
}

/** eth1 gets its address by DHCP. */
export async function startNetworkd(testbed: NodeTestbed, node: TestNode): Promise<void> {
  await ownSystem(testbed, node)
  const profile = '[Match]\nName=eth1\n[Network]\nDHCP=ipv4\n[DHCPv4]\nClientIdentifier=mac\nUseHostname=no\n'
  await shell(
    node,
    'rm -f /etc/systemd/network/*; mkdir -p /run/systemd; echo 0123456789abcdef0123456789abcdef >/etc/machine-id',
  )
  await put(node, '/etc/systemd/network/10-lan.network', profile)
  await startBus(node)
  spawnIn(node.host, ['/lib/systemd/systemd-networkd'], 'networkd.log')
}
