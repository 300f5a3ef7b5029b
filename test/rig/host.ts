/** What a scene may do with a host, whatever kind it is. */

export interface Typed {
  readonly code: number | undefined
  /** Both outputs, in their order. */
  readonly output: string
}

export interface Host {
  readonly name: string
  /** Runs a script as root, and returns its output. Throws at the first command that fails. */
  run(script: string): Promise<string>
  /** As an administrator without a terminal. */
  type(line: string): Promise<Typed>
  /** A power loss. */
  crash(): Promise<void>
  boot(): Promise<void>
  /** An empty machine takes its place. It has a new key for ssh, and gives its accounts other numbers. */
  reinstall(): Promise<void>
}

export interface Hosts {
  /** alpha and beta each have this empty disk. gamma is the witness and the client. */
  readonly disk: string
  readonly alpha: Host
  readonly beta: Host
  readonly gamma: Host
  /** The package of Tandem, as each host sees it. */
  readonly deb: string
  /** A folder of this machine that the hosts see as /share. */
  readonly share: string
  /** A folder that all hosts see, and can write to. */
  readonly common: string
  /** The words that run a program of this machine in the network of a host. */
  inNetworkOf(host: Host, words: readonly string[]): readonly string[]
  close(): Promise<void>
}
