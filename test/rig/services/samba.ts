/** Samba with one user, who has a password and a share. */
import { aptInstall, password, type Service } from '../service.ts'

const smbclient = `smbclient //$server/files -U anna%${password}`

export const samba: Service = {
  packages: ['samba', 'smbclient'],
  install: `${aptInstall(['samba'])}
useradd -M anna; printf '%s\\n' ${password} ${password} | smbpasswd -sa anna; install -d -o anna -g anna /srv/files
printf '[files]\\npath = /srv/files\\nread only = no\\nstrict sync = yes\\nsync always = yes\\n' >>/etc/samba/smb.conf; systemctl restart smbd nmbd`,
  client: aptInstall(['smbclient']),
  options: '--service smbd',
  write: `echo $word >/tmp/word; ${smbclient} -c "put /tmp/word $word"`,
  read: `cd $(mktemp -d); ${smbclient} -c 'prompt; mget *' >/dev/null 2>&1; cat *`,
}
