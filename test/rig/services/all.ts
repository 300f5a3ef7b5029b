import { dns } from './dns.ts'
import { ftp } from './ftp.ts'
import { ldap } from './ldap.ts'
import { mail } from './mail.ts'
import { mariadb } from './mariadb.ts'
import { mediawiki } from './mediawiki.ts'
import { ownProgram } from './ownProgram.ts'
import { redis } from './redis.ts'
import { samba } from './samba.ts'
import { subversion } from './subversion.ts'
import { wordpress } from './wordpress.ts'

export const services = { wordpress, mediawiki, samba, mail, redis, ownProgram, ftp, ldap, mariadb, dns, subversion }

/** One Debian serves all scenes. */
export const allPackages = [...Object.values(services).flatMap(({ packages }) => packages), 'locales']
