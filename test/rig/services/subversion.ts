/** svnserve under an own unit. It starts only if the folders of its log and its pid file are there. */
import { aptInstall, password, type Service } from '../service.ts'

const svn = `timeout 15 svn --non-interactive --no-auth-cache --username anna --password ${password}`

export const subversion: Service = {
  packages: ['subversion'],
  install: `${aptInstall(['subversion'])}
useradd --system svn; mkdir /srv/svn; svnadmin create /srv/svn/project
printf '[general]\\nanon-access = none\\npassword-db = passwd\\n' >/srv/svn/project/conf/svnserve.conf
echo 'anna = ${password}' >>/srv/svn/project/conf/passwd; chown -R svn: /srv/svn
echo 'd /run/svn 755 svn svn' >/etc/tmpfiles.d/svn.conf; install -d -o svn -g svn /var/log/svn /run/svn
echo 'OPTIONS="--root /srv/svn --log-file /var/log/svn/access.log --pid-file /run/svn/pid"' >/etc/default/svnserve
printf '[Service]\\nEnvironmentFile=/etc/default/svnserve\\nExecStart=/usr/bin/svnserve --daemon --foreground $OPTIONS\\nUser=svn\\n[Install]\\nWantedBy=multi-user.target\\n' >/etc/systemd/system/svnserve.service
systemctl enable --now svnserve; sleep 2`,
  client: aptInstall(['subversion']),
  options: '--service svnserve',
  write: `echo $word >/tmp/$word; ${svn} import -m add /tmp/$word svn://$server/project/$word`,
  read: `files=$(${svn} ls svn://$server/project); for file in $files; do ${svn} cat svn://$server/project/$file; done`,
}
