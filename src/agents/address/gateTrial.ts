/** Tries whether the exact lease works on this host. */
import { exactSpan } from '../../common/duration.ts'
import { notInstalled } from '../../system/installAdvice.ts'
import { findProgram, fixedEnvironment, ownProgram, resultNow } from '../../system/program.ts'
import { buildLine, errorIn, type GateClass, type GateTrial, removalOf } from './gateRules.ts'

const trialLimitMs = 3_000

/** Addresses for documentation (RFC 5737, RFC 3849). The tables of a trial drop none of their packets. */
const classes = new Map<string, GateClass>([
  ['192.0.2.1', 'leased'],
  ['2001:db8::1', 'maintained'],
  ['fe80::1%lo', 'leased'],
])

/** For another host: a call of `nft` with which the kernel checks the rules, and then discards them. */
export const exactLeaseTrial = (): { readonly args: readonly string[]; readonly input: string } => ({
  args: ['--check', '--file', '-'],
  input: buildLine(classes, [850]),
})

const run = (file: string, args: readonly string[], input = '') =>
  resultNow(file, args, { input, env: fixedEnvironment(), timeout: trialLimitMs })

function whyNftFails(input: string): string | undefined {
  const { status, stderr, error } = run('nft', ['--file', '-'], input)
  if (status === 0) return undefined
  if ((error as NodeJS.ErrnoException | undefined)?.code === 'ETIMEDOUT')
    return `nft did not answer within ${exactSpan(trialLimitMs)}`
  const said = errorIn(stderr ?? '') ?? (stderr?.trim().split('\n')[0] || undefined)
  if (said?.includes('not permitted')) return 'nft has no right to change the rules (it needs root with CAP_NET_ADMIN)'
  if (said !== undefined) return `nft fails (${said}); the kernel may lack nf_tables for inet and arp`
  return `nft fails (${status === null ? (error?.message ?? 'it was killed') : `exit code ${status}`})`
}

function whyFramesFail({ table, number }: GateTrial): string | undefined {
  const { status, stdout, stderr, error } = run('perl', [ownProgram('lease'), '--try', table, `${number}`])
  const said = `${stdout ?? ''}${stderr ?? ''}`.trim().split('\n')[0] || (error?.message ?? 'it was killed')
  if (status === 0 || said === 'missing') return undefined // a reload of the firewall has removed the tables of the trial
  return `a renewal fails (${said}); lo must be up, and must not have the flag NOARP`
}

export function missingProgram(): string | undefined {
  if (findProgram('nft') === undefined) return notInstalled('nft', 'nftables')
  return findProgram('perl') === undefined ? notInstalled('perl') : undefined
}

/** Makes tables of its own, sends them a real renewal, and removes them. Returns why that fails; undefined: it works. */
export function whyNoExactLease(): string | undefined {
  const missing = missingProgram()
  if (missing !== undefined) return missing
  const number = 1 + Math.floor(Math.random() * 2 ** 30)
  const trial = { table: `tandem-trial-${number}`, number }
  const whyNoTables = whyNftFails(buildLine(classes, [400], trial))
  if (whyNoTables !== undefined) return whyNoTables
  const why = whyFramesFail(trial)
  run('nft', ['--file', '-'], removalOf(trial.table))
  return why
}
