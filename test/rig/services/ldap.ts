/** OpenLDAP with one user. Only settings that the server itself can change name the folder of its data. */
import { aptInstall, password, type Service } from '../service.ts'

const anna = 'uid=anna,dc=firm,dc=test'
const login = `-x -H ldap://$server -o nettimeout=5 -D cn=admin,dc=firm,dc=test -w ${password}`

export const ldap: Service = {
  packages: ['slapd', 'ldap-utils'],
  install: `debconf-set-selections <<END
slapd slapd/domain string firm.test
slapd shared/organization string Firm
slapd slapd/password1 password ${password}
slapd slapd/password2 password ${password}
END
${aptInstall(['slapd', 'ldap-utils'])}
systemctl start slapd; sleep 2; server=127.0.0.1
printf 'dn: ${anna}\\nobjectClass: inetOrgPerson\\ncn: Anna\\nsn: A\\nuid: anna\\n' | ldapadd ${login}`,
  client: aptInstall(['ldap-utils']),
  options: '--service slapd',
  write: `printf 'dn: ${anna}\\nchangetype: modify\\nadd: description\\ndescription: %s\\n' $word | ldapmodify ${login}`,
  read: `ldapsearch ${login} -LLL -b ${anna} description`,
}
