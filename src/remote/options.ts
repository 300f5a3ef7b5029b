/** The options that all commands have which log in to other nodes. */
import type { Command } from 'commander'

export interface RemoteFlags {
  readonly user?: string | undefined
  /** Fingerprints, as in `SHA256:...`, that the administrator has checked. */
  readonly hostKey?: readonly string[] | undefined
  readonly sshConfig?: string | undefined
  readonly yes?: boolean | undefined
}

/** For commander: collects the values of an option that can be given several times. */
export const repeatable = (one: string, before: readonly string[]): string[] => [...before, one]

export const addLoginOptions = (command: Command): Command =>
  command
    .option('--user <name>', 'log in to other nodes as this user, who needs sudo; default: as your ssh would')
    .option(
      '--host-key <fingerprint>',
      'accept a node that is not in known_hosts if its host key has this fingerprint; can be repeated',
      repeatable,
      [],
    )
    .option('--ssh-config <file>', 'read this file instead of ~/.ssh/config')

export const addRemoteOptions = (command: Command): Command =>
  addLoginOptions(command).option(
    '-y, --yes',
    'do not ask for confirmation; an unknown host key is still not accepted',
    false,
  )
