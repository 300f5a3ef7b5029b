/** The forms in which units call Docker and Podman. test/recipes/engines.test.ts has the real engines. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { BindContext } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { systemd } from '../../../src/agents/systemd/systemd.ts'
import type { RunRequest } from '../../../src/system/runner.ts'

type Properties = Record<string, string>
const command = (line: string): string => `{ path=${line.split(' ')[0]} ; argv[]=${line} ; ignore_errors=no ; pid=0 }`
const oneshot = { Type: 'oneshot', RemainAfterExit: 'yes' }
const simple = { Type: 'simple', RemainAfterExit: 'no', ExecStop: command('docker stop web') }

/** As Compose 2.26 prints it. */
const config = `name: shop
services:
  back:
    image: localhost/app
    restart: "no"
  front:
    environment:
      restart: always
    restart: unless-stopped
  third:
    deploy:
      restart_policy:
        condition: any
networks:
  default:
    name: shop_default
`

async function adviceOn(line: string, unit: Properties, others: Record<string, Properties> = {}) {
  const units = { 'app.service': { ExecStart: command(line), ...unit }, ...others } as Record<string, Properties>
  const shown = (Id: string): string =>
    Object.entries({ Id, LoadState: 'loaded', ActiveState: 'active', ...units[Id] })
      .map(([key, value]) => `${key}=${value}\n`)
      .join('')
  const asked: string[] = []
  function answer({ file, args }: RunRequest): string {
    if (file === 'systemctl') return args.slice(4).map(shown).join('\n')
    asked.push(args.join(' ').replace(/ --format .*}}/, ''))
    return args.includes('config') ? config : args.includes('always') ? 'policy /always always\n' : ''
  }
  const host = { run: async (request: RunRequest) => ({ ok: true, output: answer(request) }) } as unknown as Host
  const found = await systemd('app.service', { resource: 'app' } as BindContext).advice!(host)
  return { texts: found.map(({ text }) => text), asked }
}

test.each<[string, Properties, string[]]>([
  ['/usr/bin/docker start web', oneshot, ['ExecStart=/usr/bin/docker start --attach web']],
  ['docker container start web db', oneshot, ['write the unit as in']],
  ['docker run --rm -itd --name web app', oneshot, ['only calls "docker run"']],
  ['docker run -dp 80:80 --name web app', oneshot, ['only calls "docker run"']],
  ['podman pod start web', oneshot, ['only calls "podman pod start"']],
  ['podman-compose up --detach', oneshot, ['ExecStart=podman-compose up --abort-on-container-exit']],
  ['podman compose up', simple, ['stays active if a container stops']],
  ['podman start web', { Type: 'forking', PIDFile: '/run/web.pid' }, []],
  ['podman run --sdnotify=conmon -d app', { Type: 'notify' }, []],
  ['docker start -a web', simple, []],
  ['docker start -a web', { Type: 'simple' }, ['has no ExecStop']],
  ['docker start -a always', simple, ['type: docker update --restart=no always']],
  ['docker run --restart on-failure:3 app', simple, ['remove --restart=on-failure:3']],
  ['docker run --rm app serve -d --restart always', simple, []],
  ['docker start --attach $NAME', simple, ['not checked']],
  ['docker exec web apachectl start', oneshot, []],
  ['podman start -a always', { ...simple, User: 'app' }, ['belongs to another user']],
])('%s (%#)', async (line, unit, parts) => {
  expect((await adviceOn(line, unit)).texts).toEqual(parts.map(part => expect.stringContaining(part)))
})

test('a compose file is read in the folder and with the options of the unit', async () => {
  const line = '/bin/sh -c cd /srv/shop && exec docker-compose -f a.yml -p shop up --abort-on-container-exit'
  const { texts, asked } = await adviceOn(line, { ...simple, Environment: 'PATH=/tmp COMPOSE_PROFILES=all' })
  expect(asked[0]).toBe('--chdir=/srv/shop COMPOSE_PROFILES=all docker-compose -f a.yml -p shop config')
  expect(texts).toEqual([
    expect.stringMatching(/service front .*"restart: unless-stopped"/),
    expect.stringMatching(/service third .*"restart_policy"/),
  ])
})

test('the engine of the unit is asked, but not if that would start it', async () => {
  const line = 'docker -H unix:///run/own.sock start -a web'
  expect((await adviceOn(line, simple)).asked).toEqual([
    '--chdir=/ docker -H unix:///run/own.sock container inspect web',
  ])
  expect(await adviceOn(line, simple, { 'docker.service': { ActiveState: 'inactive' } })).toEqual({
    texts: [expect.stringContaining('docker.service is not running')],
    asked: [],
  })
})

test.each([
  [{ Persistent: 'yes', TimersCalendar: '{ OnCalendar=a }\nTimersCalendar={ OnCalendar=b }' }, 1],
  [{ Persistent: 'no', TimersCalendar: '{ OnCalendar=a }' }, 0],
  [{ Persistent: 'yes' }, 0],
])('a timer that is a part of the unit (%#)', async (timer, count) => {
  const { texts } = await adviceOn('/usr/bin/app', { ConsistsOf: 'job.timer' }, { 'job.timer': timer })
  expect(texts).toEqual(Array(count).fill(expect.stringContaining('job.timer has Persistent=true')))
})

describe('a unit of root whose files others can change', () => {
  const compose = 'docker compose up --abort-on-container-exit'
  test.each<[string, string, (open: string, own: string) => [string, Properties]]>([
    ['its folder', '', open => [compose, { WorkingDirectory: open }]],
    ['its compose file', '/compose.yaml', (_, own) => [compose, { WorkingDirectory: own }]],
    ['a file in an option', '/a', open => [`docker compose --env-file=${open}/a up --exit-code-from a`, {}]],
    ['the plug-ins of the client', '', open => [compose, { Environment: `DOCKER_CONFIG=${open}` }]],
    ['its script', '/a', open => [`${open}/a`, {}]],
  ])('nothing is read or run through %s', async (_, name, unitWith) => {
    const own = mkdtempSync(join(tmpdir(), 'tandem-compose-'))
    onTestFinished(() => rmSync(own, { recursive: true }))
    const open = join(own, 'open')
    mkdirSync(open)
    chmodSync(open, 0o777)
    for (const file of [join(open, 'a'), join(own, 'compose.yaml')]) {
      writeFileSync(file, '')
      chmodSync(file, 0o777)
    }
    const [line, unit] = unitWith(open, own)
    const { texts, asked } = await adviceOn(line, { ...simple, ...unit })
    expect(asked).toEqual([])
    expect(texts).toEqual([expect.stringMatching(new RegExp(`^not checked .* can write to ${own}(/open)?${name} `))])
    expect((await adviceOn(line, { ...simple, ...unit, User: 'app' })).asked).not.toEqual([])
  })
})
