/** Each mutant changes the line in bin/modules/Lease/ that ends with its label `# rule: NAME`. A scene must then fail. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { mutate, ruleLines } from '../../mutants/list.ts'
import { playAll } from './play.ts'
import { scenes } from './scenes.ts'

/** The label, what the code becomes, and the part of the line that is replaced. */
const mutants: readonly (readonly [rule: string, becomes: string, part?: string])[] = [
  ['inherited-address-ends', 'scalar(', '$self->doom('],
  ['address-goes-with-its-lease', '$self->use_kept; return 1;'],
  ['lease-has-longest-length', 'return $until;'],
  ['manager-cuts-no-lease', 'max(0', 'max($until->{leased}'],
  ['beat-extends-only-kept-addresses', ''],
  ['only-cut-shortens', ''],
  ['only-cut-shortens', '1', '!$may_cut'],
  ['doomed-address-stays-ended', ''],
  ['ended-address-gets-no-lease', ''],
  ['next-address-inherits-no-lease', ''],
  ['length-counts-from-end-of-ticket', '$self->{kernel}->now', '$ticket_end'],
  ['guard-comes-last', '$a <=> $b', '$b <=> $a'],
  ['each-attempt-has-its-ticket', 'my $ticket = $self->{ticket};'],
  ['ticket-outlasts-the-frames', '(@timers)', '($ticket, @timers)'],
  ['slow-kernel-gets-longer-ticket', ''],
  ['saved-timer-is-no-lease', ''],
  ['left-tables-are-renewed', '', " || $self->{trouble} ne 'missing'"],
  ['no-timer-beside-doomed-address', ''],
  ['guard-ends-without-addresses', 'LONGEST', 'SHORTEST'],
  ['failed-renewal-is-repeated-soon', '$self->{due} = $now + 1000;'],
  ['lapse-is-reported', ''],
  ['short-timer-is-renewed-early', ''],
  ['new-address-is-renewed-soon', ''],
  ['old-job-is-reported', ''],
  ['expiry-is-reported', ''],
  ['stopping-address-is-left-alone', 'my @renewed = keys %$kept; $kept = { map { $_ => "leased" } @renewed };'],
  ['missing-address-is-awaited', ''],
  ['failed-removal-is-repeated', '', ' && $is_done'],
  ['frozen-worker-is-replaced', '', '$self->{worker}->is_stopped || '],
  ['address-of-the-host-is-left-alone', 'return 1;'],
  ['partial-list-is-not-done', '', ' || !$is_whole'],
  ['lifetime-ends-with-lease', 'my $seconds = $longest; $limit = 9e15;'],
  ['late-lifetime-is-corrected', 'my $is_too_long = 0;'],
  ['reply-repeats-the-nonce', ''],
  ['reply-is-from-ping-node', ''],
  ['ping-counts-from-its-sending', 'return $now;'],
  ['list-has-all-addresses', ''],
  ['beat-hears-that-renewer-lives', ''],
  ['beat-hears-the-real-end', '0', '$ends->{leased}'],
  ['late-extension-revives-nothing', ''],
  ['cut-shortens-lifetimes', ''],
  ['new-terms-cut-lifetimes', ''],
  ['late-renewal-revives-nothing', ''],
  ['no-order-before-terms', ''],
  ['successor-removes-doomed-addresses', ''],
  ['successor-reports-ended-addresses', ''],
  ['successor-gets-the-lease', ''],
  ['successor-keeps-the-addresses', ''],
]

const modules = readdirSync('bin/modules/Lease').map(name => ({
  name,
  text: readFileSync(`bin/modules/Lease/${name}`, 'utf8'),
}))

test('each label occurs once, and a mutant uses it', () => {
  const labels = modules.flatMap(({ text }) => [...text.matchAll(ruleLines)].map(([, , , rule]) => rule))
  expect(labels.toSorted()).toEqual([...new Set(mutants.map(([rule]) => rule))].toSorted())
})

function fails(judge: () => void): boolean {
  try {
    judge()
    return false
  } catch {
    return true
  }
}

test.for(mutants)('a scene fails without the rule %s', ([rule, becomes, part]) => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-mutant-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  cpSync('bin/modules', folder, { recursive: true })
  const changed = modules.flatMap(({ name, text }) => {
    const mutated = mutate(text, { name: rule, rule, becomes, part })
    return mutated === text ? [] : { name, mutated }
  })
  expect(changed).toHaveLength(1)
  writeFileSync(join(folder, 'Lease', changed[0]!.name), changed[0]!.mutated)
  // A mutant that crashes or warns makes this throw: it has not tested its rule.
  const played = playAll(
    scenes.map(([, script]) => script),
    folder,
  )
  expect(scenes.filter(([, , judge], at) => fails(() => judge(played[at]!)))).not.toEqual([])
})
