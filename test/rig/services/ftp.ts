/** vsftpd with one user, whose files are in her home. */
import { aptInstall, password, type Service } from '../service.ts'

const curl = `curl -sS -m 10 -u anna:${password}`

export const ftp: Service = {
  packages: ['vsftpd'],
  install: `${aptInstall(['vsftpd'])}
useradd -m -s /bin/bash anna; echo anna:${password} | chpasswd
sed -i 's/^#write_enable=YES/write_enable=YES/; s/^listen=NO/listen=YES/; s/^listen_ipv6=YES/listen_ipv6=NO/' /etc/vsftpd.conf
printf 'chroot_local_user=YES\\nallow_writeable_chroot=YES\\nseccomp_sandbox=NO\\n' >>/etc/vsftpd.conf; systemctl restart vsftpd; sleep 2`,
  options: '--service vsftpd',
  write: `echo $word | ${curl} -T - ftp://$server/$word`,
  read: `files=$(${curl} -l ftp://$server/); for file in $files; do ${curl} ftp://$server/$file; done`,
}
