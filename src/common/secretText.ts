/** Takes the secrets out of what another program has said. */
import { withoutKeys } from './untrustedText.ts'

const hidden = '***'
const name = String.raw`(?<![\w./-])(?<!unexpected )(?!(?:proxy|\w*cgi|uwsgi|grpc)_pass\b)[\w.-]{0,60}(?:pass(?:w(?:or)?d|phrase)?|pwd|secret|token|credentials?|(?:api|access|secret|private|auth|app|encryption|signing)[_-]?key|_(?:pw|psk|auth))`
/** The end of a name in JSON, also in JSON within JSON, or in an array of PHP. */
const closed = String.raw`${name}\\?["']?\]?[ \t]*`
const quoted = String.raw`"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|\\"[^"\n]*"`
/** An argument may stand in quotes, as after `set -x`, or in a list of Python. */
const option = (words: string): string => String.raw`(?<![^\s'"])(?:${words})`
const thenValue = String.raw`(?:["'],)?[ \t]+`
const after = (programs: string, rest: string): string =>
  String.raw`\b(?:${programs})["',]{0,2}[ \t][^\n]{0,200}?${rest}`
/** In a sentence, a word after "password:" is usually no password. One that ends the line or has a digit or sign may be. */
const unlikeWord = String.raw`(?!(?:yes|no)\b)(?:\S*[^\sa-z.,;:)]\S*|\S+(?=[ \t]*$))`

/** Each pattern has what leads up to the secret, and then the secret. */
const places: readonly RegExp[] = [
  '(-----BEGIN [A-Z ]*PRIVATE KEY-----)([^]*?(?=-----END|(?![^])))',
  String.raw`(${closed}(?:=>|[=:(]|(?<=["']),|(?:is|was)\b)?[ \t]*)((?<=[\s=:>(,])(?:${quoted}))`,
  String.raw`(${closed}=(?:>[ \t]*|(?!>)[ \t]*))((?!@/|(?<=credentials = )/|[ \t]|\\?["'])\S+)`,
  String.raw`(${closed}:[ \t]*)((?!\\?["']|/\w+/)${unlikeWord})`,
  String.raw`(<${name}>)([^<\n]+)`,
  String.raw`(${option(`--(?=\\w)[\\w-]{0,60}?(?:pass(?:w(?:or)?d|phrase)?|pwd|secret|token|credentials?|key)`)}[ \t]+)((?!["'/-])\S+)`,
  String.raw`(\b(?:requirepass|masterauth|rootpw|bindpw|auth_pass|stats auth|login \S+ password)[ \t]+)((?!["'])\S+)`,
  String.raw`(\b(?:Authorization["']?:[ \t"']*(?:\w+[ \t]+)?|Authorization[ \t"']+\w+[ \t]+(?=\S*[\d=])|Bearer[ \t]+))([\w.~+/=-]{6,})`,
  String.raw`(\bIDENTIFIED[ \t]+(?:BY|VIA|WITH)\b[^'\n]{1,80})(${quoted})`,
  String.raw`(\b(?:mysqli_connect|(?:PDO|mysqli)->__construct)\((?:(?:${quoted}), ){2})(${quoted})`,
  String.raw`(${[
    after(String.raw`(?:mysql|mariadb)[\w-]*`, option('-p')),
    after(String.raw`sshpass|ipmitool|mongo\w*|sqlcmd|login`, `${option('-p')}(?:${thenValue})?`),
    after('redis-cli', option('-a') + thenValue),
    after(String.raw`ldap\w+`, option('-w') + thenValue),
    after(String.raw`\w*snmp\w*`, option('-c') + thenValue),
    after('sendemail', option('-xp') + thenValue),
  ].join('|')})(${quoted}|(?!\d{1,5}\s)\S+)`,
  String.raw`(${option('-[a-z]{0,3}u|--user')}["',]{0,2}[ \t=]*["']?(?!\d+:)[^\s:%]{1,100}[:%])(\S+)`,
  String.raw`((?:\bsqlplus\b[^\n/]{1,80}|:thin:\w+)/)(\S+(?=@))`,
  String.raw`((?<![\w/:])[\w.-]{1,100}:)([^\s/]\S{0,200}(?=@(?:tcp|unix)\())`,
  String.raw`(://)([^\s/:@]{10,}(?=@))`,
  String.raw`([?&](?:key|sig|signature)=|slack\.com/services/|/api/webhooks/|/bot\d+:)([^\s&"']+)`,
].map(source => new RegExp(source, 'gim'))

function inQuotes(secret: string): string {
  const [quote = ''] = /^\\?["']/.exec(secret) ?? []
  return `${quote}${hidden}${quote}`
}

const colour = /\x1b\[[\d;]*m/g

/**
 * Hides what its place marks as a password, a token or a key, also its length. A secret that stands alone cannot be told from other
 * words; `config/hider.ts` hides those that the files of Tandem have.
 */
export const withoutSecrets = (output: string): string =>
  withoutKeys(
    places.reduce(
      (text, place) => text.replace(place, (_, lead: string, secret: string) => lead + inQuotes(secret)),
      output.replace(colour, ''),
    ),
  ).replace(/\*{4,}/g, hidden)
