/** A typographic character inside a path, an argument or a password may be meant. */
import { expect, test } from 'vitest'
import { agentFacts } from '../../src/agents/builtins.ts'
import { checkSettings } from '../../src/config/readSettings.ts'
import { anyHost, filesOf, haCfWith, type Texts } from './reading.ts'

function checked(texts: Texts): string[] {
  const { problems } = checkSettings(filesOf(texts), { ...anyHost, ...agentFacts })
  return problems.filter(({ code }) => /HA007|HA417/.test(code)).map(({ level, fix }) => `${level}: ${fix}`)
}

test.each<Texts>([
  { haResources: 'alpha svc::/srv/Büro–Nord\n' },
  { haResources: 'alpha svc::one::dir=/srv/Anna’s\n' },
  { haResources: 'alpha svc::/srv/نامه\u200cها\n' },
  { haCf: haCfWith('logfile /var/log/Büro–Nord') },
  { haCf: haCfWith('respawn root /bin/app /srv/«Nord»') },
  { authKeys: 'auth 1\n1 sha1 0123456789–abcdef\n' },
  { haResources: 'alpha webui::app::http://h/\n', agentsIni: '[webui]\ntext = Büro – Nord\n' },
  { haResources: 'alpha mysqlwait::10.0.0.1\n', agentsIni: '[mysqlwait]\npassword = hush–1\n' },
  { agentsIni: '[apache2]\ncheck = command /bin/test -d /srv/Büro–Nord\n' },
])('a warning for %j', texts => {
  expect(checked(texts)).toEqual([expect.stringMatching(/^warning: if it is not meant, /)])
  expect(checkSettings(filesOf(texts), { ...anyHost, ...agentFacts }).settings).toBeDefined()
})

test.each<Texts>([
  { haResources: 'alpha svc::–v\n' },
  { haResources: 'alpha svc::dir=“/srv”\n' },
  { haResources: 'alpha my–svc::one\n' },
  { haResources: 'alpha 10.0.0.9/24/eth–0\n' },
  { haResources: 'alpha svc::/srv/Büro–No\u200brd\n' },
  { haCf: haCfWith('bcast br–0') },
  { agentsIni: '[apache2]\ncheck = command /bin/test –d /srv\n' },
])('an error for %j', texts => {
  expect(checked(texts)).toEqual([expect.stringMatching(/^error: /)])
})
