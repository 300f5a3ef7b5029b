/** The recipe `nfs-drbd` on two virtual machines. A third one has mounted the export, and writes to a file that it has locked. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type GuestName, type Lab, other } from '../lab/lab.ts'
import { until } from '../lab/pair.ts'
import { needs } from '../needs.ts'
import { endAtFirstFailure } from '../suite.ts'
import { forRecipes } from './debian.ts'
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

const recipe = readRecipe('nfs-drbd')

/** Opens the file once, and prints the number of each record after fsync. It ends at any error, also at a lost lock. */
const writes = `use IO::Handle; $| = 1;
open my $file, '>', '/mnt/files/records' or die "open: $!";
flock $file, 2 or die "lock: $!";
for (my $n = 1; ; $n++) {
  syswrite($file, sprintf("%09d\\n", $n) x 100) == 1000 or die "write: $!";
  $file->sync or die "fsync: $!";
  print "$n\\n";
  select undef, undef, undef, 0.1;
}`
const record = (nth: number): string => `${String(nth).padStart(9, '0')}\n`.repeat(100)

describe('the recipe nfs-drbd', { ...needs(...forRecipes), timeout: roundLimitMs }, () => {
  let lab: Lab
  const writer = newWriter()

  beforeAll(async () => {
    lab = await bootFor(recipe)
  }, roundLimitMs)
  endAtFirstFailure(() => printDiagnosis(lab), patienceMs)
  afterAll(() => lab?.close())

  /** Reads the disk of the server, because the client would answer from its cache. */
  async function expectAllBytes(active: GuestName, what: string): Promise<void> {
    await writer.untilWriting()
    const confirmed = writer.confirmed.map(Number)
    const { stdout } = await lab.exec(active, ['cat', '/srv/files/export/records'], { timeout: patienceMs })
    expect(confirmed.filter(nth => !stdout.startsWith(record(nth), (nth - 1) * 1_000))).toEqual([])
    const lock = await lab.exec(active, ['cat', '/proc/locks'])
    expect(lock.stdout, 'the server holds the lock of the client').toMatch(/WRITE .* 93:00:\d+ 0 EOF/)
    report(`${what}: the client waited ${seconds(writer.takePauseMs())}; all ${confirmed.length} kB are there`)
  }

  const expectNoServer = async (guest: GuestName): Promise<void> =>
    expect((await lab.exec(guest, ['pgrep', '-l', '-x', 'nfsd|nfsdcld|rpc.mountd'])).stdout).toBe('')

  test('the steps of the README give a folder that a client can write to', async () => {
    await follow(lab, recipe)
    let rest = ''
    const onStdout = (data: Buffer): void => {
      const lines = (rest + data.toString()).split('\n')
      rest = lines.pop()!
      for (const line of lines) writer.add(line)
    }
    lab
      .exec('client', ['perl', '-e', writes], { timeout: 0, onStdout })
      .then(({ stderr }) => stderr, String)
      .then(writer.fail)
    await expectAllBytes('n1', 'at the start')
  })

  test('check --live and status have no warning on either node', () => expectNoWarning(lab))

  test.for(numbers(1, 5))('planned move %i: the client writes on, and no synced byte is lost', async nth => {
    const active = await move(lab, 'files')
    await expectAllBytes(active, `planned move ${nth}`)
    await expectNoServer(other(active))
  })

  test.for(numbers(0, 2))('killed daemon %i is started again, and the client writes on', async nth => {
    const program = nth % 2 === 1 ? 'rpc.mountd' : 'nfsdcld'
    const before = await untilWell(lab)
    const pids = async (): Promise<string> => (await lab.exec(before, ['pgrep', '-x', program])).stdout
    const killed = await pids()
    await lab.sh(before, `kill -KILL ${killed}`)
    const isBack = async (): Promise<boolean> => ![killed, ''].includes(await pids())
    await until(`a new ${program}`, patienceMs, isBack, 1_000)
    await lab.sh(before, 'tandem clear files') // otherwise the third failure would move the group
    await expectAllBytes(await untilWell(lab), `killed ${program}`)
  })

  test.for(numbers(1, 5))('power loss %i: the client writes on, and no synced byte is lost', async nth => {
    await expectAllBytes(await losePower(lab), `power loss ${nth}`)
  })

  test.for(numbers(0, 1))('a reboot of the active node: the client writes on', async () => {
    const active = await reboot(lab)
    await expectAllBytes(active, 'reboot')
    await expectNoServer(other(active))
    await expectNoWarning(lab)
  })
})
