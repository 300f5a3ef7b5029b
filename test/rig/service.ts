/** A service as its administrator installs it, and as its client uses it. */

export const address = '10.77.0.100'

export interface Service {
  /** Those that `install` and the client may ask apt for. */
  readonly packages: readonly string[]
  /** A script for the first server. Afterwards the service runs, at each address of that host. */
  readonly install: string
  /** A script for the client. */
  readonly client?: string
  /** Of `tandem setup`, besides the address, the disk and the witness. */
  readonly options: string
  /** Scripts for the client, which logs in to $server. One stores the word $word, and the other prints all stored words. */
  readonly write: string
  readonly read: string
}

export const aptInstall = (packages: readonly string[]): string =>
  `apt-get -qy --no-install-recommends -o Dpkg::Options::=--force-unsafe-io install ${packages.join(' ')} >/dev/null`

export const password = 'Secret-123-long'
