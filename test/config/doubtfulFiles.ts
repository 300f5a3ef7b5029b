/** Files with which tandemd runs, although they do not mean what their author meant. */
import { goodHaCf, haCfWith, type Texts } from './reading.ts'

const fences = (words: string): string =>
  `${goodHaCf}fence alpha fence_apc ip=10.1.0.1 ${words}\nfence beta fence_apc ip=10.1.0.2\n`

/** `says` matches the message. U+FFFD stands for a byte of Latin-1. */
export const doubtful: Readonly<Record<string, { readonly texts: Texts; readonly says: RegExp }>> = {
  'a decimal comma': { texts: { haCf: haCfWith('deadtime 10,5') }, says: /comma.*write deadtime 10\.5$/ },
  'a decimal comma with a unit': { texts: { haCf: haCfWith('keepalive 1,2s') }, says: /write keepalive 1\.2s$/ },
  'a decimal comma without a zero': { texts: { haCf: haCfWith('keepalive ,2') }, says: /write keepalive 0\.2$/ },
  'a comma between thousands': { texts: { haCf: haCfWith('keepalive 1,500ms') }, says: /write keepalive 1500ms$/ },
  'a comma in a port': { texts: { haCf: `udpport 1,694\n${goodHaCf}` }, says: /write udpport 1694$/ },
  'a time in two parts': { texts: { haCf: haCfWith('initdead 1m 30s') }, says: /one time/ },
  'a # in a password': { texts: { haCf: fences('password=geh#eim plug=1') }, says: /"#".*password=@/ },
  'a # at the end of a password': { texts: { haCf: fences('password=ab# plug=1') }, says: /"#"/ },
  'a # in a path': { texts: { haCf: haCfWith('logfile /var/log/ha#1') }, says: /"#"/ },
  'a # in an argument': { texts: { haResources: 'alpha app::http://h/#top web\n' }, says: /"#"/ },
  'a password in typographic quotes': { texts: { haCf: fences('password=“new”') }, says: /typographic quote/ },
  'an en dash before an option': { texts: { haCf: haCfWith('respawn root /bin/app –v') }, says: /en dash/ },
  'quotes around two words': { texts: { haCf: haCfWith('respawn root /bin/app "a b"') }, says: /quotes/ },
  'a backslash in ha.cf': { texts: { haCf: haCfWith('respawn root /bin/app \\') }, says: /backslash/ },
  'an invisible character in a name': { texts: { haCf: haCfWith('cluster we\u00adb') }, says: /soft hyphen/ },
  'a byte order mark inside a word': { texts: { haResources: 'alpha we\ufeffb\n' }, says: /byte order mark/ },
  'Latin-1 in an argument': { texts: { haResources: 'alpha app::/b\ufffdcher\n' }, says: /Latin-1.*UTF-8/ },
  'Latin-1 in a key': { texts: { authKeys: 'auth 1\n1 sha1 0123456789abcdef\ufffd\n' }, says: /Latin-1/ },
  'a zero-width space in a key': { texts: { authKeys: 'auth 1\n1 sha1 0123456789abcdef\u200b\n' }, says: /zero-width/ },
  'a backslash after a group': {
    texts: { haResources: 'alpha 10.0.0.9 web \\\nbeta 10.0.0.10 db\n' },
    says: /backslash at the end of line 1 joins two groups/,
  },
  'a line separator in a comment': { texts: { haCf: `${goodHaCf}# wait\u2028initdead 99\n` }, says: /line end/ },
  'a very long line': { texts: { haCf: `${goodHaCf}#${'x'.repeat(900_000)}\n` }, says: /line is too long/ },
}
