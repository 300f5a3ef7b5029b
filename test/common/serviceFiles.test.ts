import { expect, test } from 'vitest'
import { isOfHost, isOlder } from '../../src/common/serviceFiles.ts'

test('versions are in the order of dpkg', () => {
  const rising = [
    '1.0~rc1-1',
    '1.0-1~deb13u1',
    '1.0-1',
    '1.0-1+b1',
    '1.0-10',
    '1.0a-1',
    '1.0+dfsg-1',
    '1.0.1-1',
    '1.9-1',
    '1.10-1',
    '1:0.1-1',
  ]
  for (const [at, version] of rising.entries())
    expect(
      rising.filter(other => isOlder(other, version)),
      version,
    ).toEqual(rising.slice(0, at))
})

test.for([
  ...[
    'hostname',
    'hosts',
    'machine-id',
    'network/interfaces',
    'netplan/01.yaml',
    'systemd/network/10.network',
    'nftables.conf',
  ],
  ...[
    'fstab',
    'lvm/lvm.conf',
    'default/grub',
    'ssh/sshd_config',
    'pam.d/dovecot',
    'sudoers.d/deploy',
    'passwd',
    'shadow-',
  ],
  ...['salt/minion_id', 'ha.d/authkeys'],
])('/etc/%s is never copied', name => expect(isOfHost(`/etc/${name}`)).toBe(true))

test.for(['php', 'dhcp/dhcpd.conf', 'systemd/system/shop.service', 'ssl/shop.pem', 'groupware', 'hostapd'])(
  '/etc/%s may belong to a group',
  name => expect(isOfHost(`/etc/${name}`)).toBe(false),
)
