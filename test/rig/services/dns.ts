/** BIND with a zone that clients update. Its folder belongs to root, and the service writes there through its group. */
import { aptInstall, type Service } from '../service.ts'

const secret = btoa('the key of the clients of the zone')
const key = `-y hmac-sha256:anna:${secret}`

export const dns: Service = {
  packages: ['bind9', 'bind9-dnsutils'],
  install: `${aptInstall(['bind9'])}
echo 'options { directory "/var/cache/bind"; recursion no; dnssec-validation no; notify no; };' >/etc/bind/named.conf.options
echo 'key anna { algorithm hmac-sha256; secret "${secret}"; };
zone firm.test { type primary; file "/var/lib/bind/firm"; allow-update { key anna; }; allow-transfer { key anna; }; };' >>/etc/bind/named.conf.local
printf '$TTL 60\\n@ SOA ns root 1 3600 600 86400 60\\n@ NS ns\\nns A 10.77.0.100\\n' | install -o bind -m 644 /dev/stdin /var/lib/bind/firm
systemctl restart named; sleep 2`,
  client: aptInstall(['bind9-dnsutils']),
  options: '--service named',
  write: `printf 'server %s\\nzone firm.test\\nupdate add %s.firm.test 60 A 10.77.0.50\\nsend\\n' $server $word | nsupdate -t 10 ${key}`,
  read: `dig ${key} +time=3 +tries=1 @$server firm.test AXFR`,
}
