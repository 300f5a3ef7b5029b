/** Takes the secrets out of what another program has said. */
import { withoutKeys } from './untrustedText.ts'

const hidden = '***'
const name = String.raw`[\w.-]{0,60}(?:pass(?:w(?:or)?d|phrase)?|pwd|secret|token|credentials?|(?:api|access|secret|private|auth)[_-]?key)`
const quoted = String.raw`"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'`
/** In a sentence, a word after "password:" is usually no password. One that ends the line or has a digit or sign may be. */
const unlikeWord = String.raw`(?!(?:yes|no)\b)(?:\S*[^\sa-z.,;:)]\S*|\S+(?=[ \t]*$))`

/** Each pattern has what leads up to the secret, and then the secret. */
const places: readonly RegExp[] = [
  '(-----BEGIN [A-Z ]*PRIVATE KEY-----)([^]*?(?=-----END|(?![^])))',
  String.raw`((?<![\w./-])${name}["']?[ \t]*(?:=>|[=:]|[ \t](?:is|was)\b)?[ \t]*)((?<=[\s=:>])(?:${quoted}))`,
  String.raw`((?<![\w./-])${name}["']?[ \t]*(?:=>?)[ \t]*)((?!@/|["'])\S+)`,
  String.raw`((?<![\w./-])${name}["']?[ \t]*:[ \t]*)((?!["'])${unlikeWord})`,
  String.raw`((?<!\S)--${name}[ \t]+)((?!["'-])\S+)`,
  String.raw`(\b(?:Authorization:[ \t]*(?:\w+[ \t]+)?|Bearer[ \t]+))([\w.~+/=-]{6,})`,
  String.raw`(\bIDENTIFIED\b[^'\n]{1,80})(${quoted})`,
  String.raw`(\b(?:mysql|mariadb)[\w-]*[ \t][^\n]{0,200}?(?<!\S)-p|\b(?:sshpass|ipmitool)[ \t][^\n]{0,200}?(?<!\S)-p[ \t]*|\bredis-cli[ \t][^\n]{0,200}?(?<!\S)-a[ \t]+)(${quoted}|(?!\d{1,5}\s)\S+)`,
  String.raw`((?<!\S)(?:-u|--user)[ \t=]*["']?[^\s:]{1,100}:)(\S+)`,
  String.raw`((?<![\w/:])[\w.-]{1,100}:)([^\s/]\S{0,200}(?=@(?:tcp|unix)\())`,
].map(source => new RegExp(source, 'gim'))

const inQuotes = (secret: string): string => (/^["']/.test(secret) ? `${secret[0]}${hidden}${secret[0]}` : hidden)

/**
 * Hides what its place marks as a password, a token or a key, also its length. A secret that stands alone cannot be told from other
 * words; `config/hider.ts` hides those that the files of Tandem have.
 */
export const withoutSecrets = (output: string): string =>
  withoutKeys(
    places.reduce(
      (text, place) => text.replace(place, (_, lead: string, secret: string) => lead + inQuotes(secret)),
      output,
    ),
  ).replace(/\*{4,}/g, hidden)
