/** MariaDB with one account, which logs in over the network. */
import { aptInstall, password, type Service } from '../service.ts'

const client = `timeout 20 mariadb --connect-timeout=5 -NB -h $server -u anna -p${password} shop -e`

export const mariadb: Service = {
  packages: ['mariadb-server'],
  install: `${aptInstall(['mariadb-server'])}
printf '[mysqld]\\nbind-address = 0.0.0.0\\n' >/etc/mysql/mariadb.conf.d/60-shop.cnf; systemctl restart mariadb
mariadb -e "CREATE DATABASE shop; CREATE TABLE shop.words (id SERIAL, word TEXT); GRANT ALL ON shop.* TO anna IDENTIFIED BY '${password}'"`,
  client: aptInstall(['mariadb-client']),
  options: '--service mariadb',
  write: `${client} "INSERT INTO words (word) VALUES ('$word')"`,
  read: `${client} 'SELECT word FROM words'`,
}
