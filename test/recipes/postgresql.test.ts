/** The recipe `postgresql-drbd` on two virtual machines, while a client inserts rows. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type GuestName, type Lab, other } from '../lab/lab.ts'
import { until } from '../lab/pair.ts'
import { needs } from '../needs.ts'
import { endAtFirstFailure } from '../suite.ts'
import { debianWith, forRecipes } from './debian.ts'
import { readRecipe } from './recipe.ts'
import {
  bootFor,
  expectNoWarning,
  follow,
  losePower,
  move,
  numbers,
  patienceMs,
  printDiagnosis,
  reboot,
  report,
  roundLimitMs,
  seconds,
  untilWell,
} from './site.ts'
import { newWriter } from './writer.ts'

const recipe = readRecipe('postgresql-drbd')

/** The pause between two checks, and the time limit of one: the defaults of agents.ini. */
const oneCheckMs = 10_000 + 20_000

/** psql prints each new row after its commit. The loop connects again, with the parameters of the README. */
const inserts = `while :; do
  printf '%s\\n' 'INSERT INTO notes VALUES (gen_random_uuid()) RETURNING id \\watch 0.05' | psql -qAt "$1" 2>/dev/null
  sleep 0.2
done`

describe('the recipe postgresql-drbd', { ...needs(...forRecipes), timeout: roundLimitMs }, () => {
  let lab: Lab
  const writer = newWriter()

  beforeAll(async () => {
    lab = await bootFor(recipe)
  }, roundLimitMs)
  endAtFirstFailure(() => printDiagnosis(lab), patienceMs)
  afterAll(() => lab?.close())

  const sql = (guest: GuestName, command: string): Promise<string> =>
    lab.sh(guest, `cd / && runuser -u postgres -- psql -qAt app -c '${command}'`)

  async function expectAllRows(active: GuestName, what: string): Promise<void> {
    await writer.untilWriting()
    const confirmed = [...writer.confirmed]
    const stored = new Set((await sql(active, 'SELECT id FROM notes')).split('\n'))
    expect(confirmed.filter(id => !stored.has(id))).toEqual([])
    report(`${what}: the client waited ${seconds(writer.takePauseMs())}; all ${confirmed.length} rows are there`)
  }

  const expectNoServer = async (guest: GuestName): Promise<void> =>
    expect((await lab.exec(guest, ['pgrep', '-a', '-u', 'postgres'])).stdout).toBe('')

  test('the steps of the README give a database that a client can write to', async () => {
    await follow(lab, recipe)
    await sql('n1', 'SET ROLE app; CREATE TABLE notes (id uuid PRIMARY KEY)')
    const [, parameters] = /^ {4}(host=.*)$/m.exec(recipe.files.get('README.md')!)!
    const client = ['chroot', debianWith(recipe.packages), 'env', 'LC_ALL=C', 'PGPASSWORD=change me']
    lab.runOnNetwork([...client, 'sh', '-c', inserts, 'sh', parameters!], line => line !== '' && writer.add(line))
    await expectAllRows('n1', 'at the start')
  })

  test('check --live and status have no warning on either node', () => expectNoWarning(lab))

  test.for(numbers(1, 5))('planned move %i loses no row, and no stop fails', async nth => {
    const active = await move(lab, 'db')
    await expectAllRows(active, `planned move ${nth}`)
    await expectNoServer(other(active))
    expect(await lab.sh(other(active), 'journalctl -b -u tandemd -p warning -q -o cat')).not.toMatch(/stop|unmount/)
  })

  test.for(numbers(1, 5))('killed postmaster %i is noticed by the next check, and no row is lost', async nth => {
    const before = await untilWell(lab)
    const kill = 'pid=$(head -n 1 /var/lib/postgresql/*/main/postmaster.pid) && date +%s.%N && kill -KILL $pid'
    const killedS = Number(await lab.sh(before, kill))
    const log = `journalctl -u tandemd -q -o short-unix --since @${killedS.toFixed(6)}`
    const noticed = async (): Promise<string | undefined> =>
      /^(\S+) .*postgresql.*(failed|does not run)/m.exec(await lab.sh(before, log))?.[1]
    const noticedS = Number(await until('a line about the death in the log', 4 * oneCheckMs, noticed, 1_000))
    const afterMs = (noticedS - killedS) * 1_000
    expect(afterMs).toBeLessThan(oneCheckMs)
    await writer.untilWriting()
    // Two restarts in place, then a move.
    const active = nth % 3 === 0 ? other(before) : before
    await expectAllRows(active, `killed postmaster ${nth}, noticed after ${seconds(afterMs)}`)
    await expectNoServer(other(active))
    if (active !== before) await lab.sh(before, 'tandem clear db')
  })

  test.for(numbers(1, 10))('power loss %i loses no row', async nth => {
    await expectAllRows(await losePower(lab), `power loss ${nth}`)
  })

  test.for(numbers(0, 1))('a reboot of the active node loses no row', async () => {
    const active = await reboot(lab)
    await expectAllRows(active, 'reboot')
    await expectNoServer(other(active))
    await expectNoWarning(lab)
  })
})
