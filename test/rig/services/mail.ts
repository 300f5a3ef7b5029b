/** Postfix, which delivers to the mailbox of an account, and Dovecot, which checks its password. */
import { aptInstall, password, type Service } from '../service.ts'

const packages = ['postfix', 'dovecot-imapd']
const imap = `curl -ksS -m 30 -u anna:${password}`

export const mail: Service = {
  packages,
  install: `${aptInstall(packages)}
useradd -m anna; echo anna:${password} | chpasswd
postconf -e 'mydestination = mail.test, localhost' 'smtpd_peername_lookup = no'; systemctl restart postfix`,
  options: '--service postfix --service dovecot',
  write: `printf 'Subject: %s\\r\\n\\r\\nhello\\r\\n' $word | curl -sS -m 30 smtp://$server --mail-from bert@example.org --mail-rcpt anna@mail.test -T -`,
  read: `for nth in $(${imap} imaps://$server/INBOX -X 'SEARCH ALL' | tr -dc '0-9 '); do
  ${imap} "imaps://$server/INBOX;MAILINDEX=$nth" | tr -d '\\r' | sed -n 's/^Subject: //p'
done`,
}
