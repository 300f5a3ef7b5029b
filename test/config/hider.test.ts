/** The names of resources for people: what they hide, what stays readable, and how they get into texts. */
import { describe, expect, test } from 'vitest'
import { shellWord } from '../../src/common/shellWord.ts'
import { groupsMeant } from '../../src/config/groupNames.ts'
import { hiddenIn, hiderOf, shownNames, withoutArguments } from '../../src/config/hider.ts'
import { shownName } from '../../src/config/secretParts.ts'
import { fileName } from '../../src/system/logs.ts'
import { lastLine } from '../../src/system/ran.ts'

describe('a name', () => {
  test.each([
    'IPaddr2::10.0.0.9/24/enp0s31f6',
    '2001:db8::10/64',
    'IPv6addr::2001:db8::abcd:10/64/eth0',
    '[2001:db8::10]/64/eth0',
    'routed-address::[2001:db8::]/64',
    'Filesystem::/dev/disk/by-uuid/0a3407de-014b-458b-b5c1-848e92a327a3::/srv/Anna::ext4::noatime,discard',
    'Filesystem::UUID=0a3407de-014b-458b-b5c1-848e92a327a3::/srv::xfs',
    'Filesystem:://nas/share::/mnt::cifs::credentials=/etc/nas.key,username=backup',
    'drbddisk::postgres::uploads',
    'systemd::postgresql@15-main.service',
    'MailTo::root@example.com::Moved',
    'portblock::tcp::80,443::unblock',
    'webui::apache2::http://[::1]:8080/nagios4/index.html',
    'ocf::heartbeat:LVM-activate::vgname=vg_data::vg_access_mode=system_id',
    'ocf::heartbeat:iscsi::portal=10.0.0.7:3260::target=iqn.2003-01.org.example:disk1',
    'ocf::heartbeat:oracle::sid=ORCL::user=oracle',
    'container::webshop01::10.0.0.9/24::enp0s3::8080::/srv/shop::shop.service::ops@example.com::main',
    'vpn::Office::--user::openvpn::mode=server',
    'Xen::WebServer',
    'app::MariaDB',
    'docker::myApp',
    'Filesystem:://nas/PublicDocs::/mnt::cifs',
    'ocf::heartbeat:LVM-activate::vgname=VolGroup00',
    'ocf::heartbeat:IPaddr2::ip=10.0.0.9::nic=enx00e04c680001',
    'ocf::heartbeat:exportfs::clientspec=*::directory=/srv',
    'ocf::heartbeat:Filesystem::device=UUID=0a3407de-014b-458b-b5c1-848e92a327a3::directory=/srv',
  ])('%s stays as it is', name => expect(shownName(name)).toBe(name))

  test.each([
    ['db::admin::hunter2', 'db::admin::***'],
    ['db::admin::swordfish::5432::/srv', 'db::admin::***::5432::/srv'],
    ['db::Tr0ub4dor', 'db::***'],
    ['db::my-secret', 'db::***'],
    ['db::admin::CorrectHorse', 'db::admin::***'],
    ['db::key=/9xKq2Lm8Zp0Aa==', 'db::key=***'],
    ['db::c2VjcmV0cw==', 'db::***'],
    ['db::--password::horse::main', 'db::--password::***::main'],
    ['db::-phunter2', 'db::-p***'],
    ['db::app:hunter2@db.example.com', 'db::app:***@db.example.com'],
    ['db:Tr0ub4dor', 'db:***'],
    ['drbddisk::r0::key=swordfish', 'drbddisk::r0::key=***'],
    ['systemd::nginx::swordfish', 'systemd::nginx::***'],
    ['ocf::own:db::access_key=swordfish::port=1', 'ocf::own:db::access_key=***::port=1'],
    ['ocf::own:db::options=-x,Tr0ub4dor::port=1', 'ocf::own:db::options=***::port=1'],
    ['ocf::own:db::url=postgres://app:swordfish@db/shop', 'ocf::own:db::url=postgres://app:***@db/shop'],
    ['Filesystem:://nas/a::/a::cifs::user=bob%swordfish,ro', 'Filesystem:://nas/a::/a::cifs::user=bob%***,ro'],
    ['webui::nginx::http://localhost/up?t=swordfish', 'webui::nginx::http://localhost/up?***'],
    ['tell::https://swordfish@example.com/', 'tell::https://***@example.com/'],
    ['tell::https://example.com/services/xK3jLm9QpZ/up', 'tell::https://example.com/services/***/up'],
  ])('%s is shown as %s', (name, shown) => {
    expect(shownName(name)).toBe(shown)
    expect(shownName(shown)).toBe(shown)
  })

  test('gets a number if it differs from another one only in a secret', () =>
    expect([...shownNames(['db::a::hunter2', 'web', 'db::a::hunter3', 'db::a::hunter2']).values()]).toEqual([
      'db::a::***',
      'db::a::***#2',
    ]))
})

describe('in a text', () => {
  test.each(['s3cret', "s3'c&ret", 's3c"r\\et.*'])(
    'the password %s is hidden in names, commands and arguments',
    secret => {
      const name = `db::password=${secret}`
      const answer = {
        name,
        advice: `type: tandem start ${shellWord(name)}`,
        why: `db password=${secret} start failed`,
      }
      expect(hiddenIn(answer, hiderOf({ resources: [name] }))).toEqual({
        name: 'db::password=***',
        advice: "type: tandem start 'db::password=***'",
        why: 'db password=*** start failed',
      })
    },
  )

  test('a password that is an ordinary word is hidden only in what a program has said', () => {
    const hide = hiderOf({ resources: ['db::password=tandem', 'db::password=alpha'], known: ['alpha'] })
    expect(hide('type: tandem status')).toBe('type: tandem status')
    expect(hide('db start: exit code 1, it said: tandem is wrong')).toBe('db start: exit code 1, it said: *** is wrong')
    expect(hide('db::password=alpha runs on alpha')).toBe('db::password=***#2 runs on alpha')
  })

  test('a word that may be a password stays in advice, and in a path that is shown anyway', () => {
    const hide = hiderOf({ resources: ['app::web::standby', 'vm::DB2Prod', 'Filesystem::/dev/a::/srv/DB2Prod::xfs'] })
    const text = 'start: exit code 1; type: tandem standby; type: mkdir -p /srv/DB2Prod'
    expect(hide(text)).toBe(text)
  })

  test.each(['Zq/1$x', 'zqlower', `Zq+${'x'.repeat(200)}`])('the password %s is not in the name of a file', secret => {
    const name = `db::password=${secret}`
    expect(hiderOf({ resources: [name] })(`ENOSPC, open '/run/${fileName(name)}.stop.log'`)).not.toMatch(/zq/i)
  })

  test('a name that begins like one with a secret stays', () => {
    const resources = ['app::a::webshop', 'app::a::webshop.service']
    expect(hiderOf({ resources })(resources.join(' '))).toBe('app::a::*** app::a::webshop.service')
  })

  test('a long line of output is not cut inside a secret', () => {
    const hide = hiderOf({ resources: ['db::password=Tr0ub4dor-and-3'] })
    expect(hide(`it said: ${lastLine(`${'x'.repeat(190)} Tr0ub4dor-and-3`)}`)).not.toContain('Tr0')
  })

  test('the output of a program keeps its harmless arguments', () =>
    expect(withoutArguments('usage: -U postgres /srv swordfish', ['-U', 'postgres', '/srv', 'swordfish'])).toBe(
      'usage: -U postgres /srv ***',
    ))
})

describe('a group', () => {
  const groupOf = (name: string) => ({ name, line: [name] })
  const written = ['db::admin::hunter2', 'db::admin::hunter3', 'app::main::webshop::password=a'].map(groupOf)
  const shown = hiddenIn(written, hiderOf({ resources: written.map(({ name }) => name) }))

  test.each([
    ['db::admin::hunter3', 1],
    ['db::admin::***', 0],
    ['db::admin::***#2', 1],
    ['webshop', 2],
    ['app::main::webshop::password=***', 2], // as release 0.4.0 shows it
  ])('is found as %s', (word, at) => expect(groupsMeant(word, written)).toEqual([written[at]]))

  test('is not found with another secret', () => expect(groupsMeant('db::admin::hunter4', written)).toEqual([]))

  test('is found in a status by its written name, unless two are alike', () => {
    expect(groupsMeant(written[2]!.name, shown)).toEqual([shown[2]])
    expect(groupsMeant(written[1]!.name, shown)).toEqual(shown.slice(0, 2))
  })
})
