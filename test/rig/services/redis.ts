/** Redis with a password, and with each write on disk. */
import { aptInstall, password, type Service } from '../service.ts'

const cli = `REDISCLI_AUTH=${password} redis-cli -e -h $server`

export const redis: Service = {
  packages: ['redis-server'],
  install: `${aptInstall(['redis-server'])}
printf 'bind * -::*\\nrequirepass ${password}\\nappendonly yes\\nappendfsync always\\n' >>/etc/redis/redis.conf; systemctl restart redis-server`,
  client: aptInstall(['redis-tools']),
  options: '--service redis-server',
  write: `${cli} rpush words $word`,
  read: `${cli} lrange words 0 -1`,
}
