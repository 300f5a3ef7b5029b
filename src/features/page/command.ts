/** `tandem page`: serves the web page in the foreground. With systemd, tandem-page.socket does that on demand. */
import { type Command, InvalidArgumentError } from 'commander'
import { exit } from '../../common/exitCodes.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'
import { type ListenAddress, parseAddress, usualAddress } from '../../web/server/address.ts'

const about = `
The page shows the same as "tandem status", and updates itself. Its view "What if?" shows what
this cluster would do after a failure. The same port serves /metrics for Prometheus, and
/status.json with its schema /status.schema.json.

The page is read-only and has no login, so each client that reaches its address can read it.
To open it on your own computer, use ssh, and then open http://localhost:8694/ there:

  ssh -L 8694:127.0.0.1:8694 NODE

The command runs until Ctrl-C. If root starts it, it gives up the rights of root. With systemd
you do not need it; this starts the server only while a page is open:

  systemctl enable --now tandem-page.socket`

interface Flags {
  readonly listen?: readonly ListenAddress[]
  readonly allowHost: readonly string[]
}

export function addPage(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  program
    .command('page')
    .description('Serve a web page that shows the cluster, and metrics for Prometheus')
    .option('--listen <address:port>', `where to listen; can be repeated (default: ${usualAddress})`, addAddress)
    .option('--allow-host <name>', 'a further DNS name under which the page is opened; can be repeated', addName, [])
    .addHelpText('after', about)
    .action(async (flags: Flags) =>
      finish(await pageCommand(program.opts<{ runDir: string }>().runDir, flags, terminal)),
    )
}

function addAddress(word: string, before: readonly ListenAddress[] = []): readonly ListenAddress[] {
  const address = parseAddress(word)
  if (address !== undefined) return [...before, address]
  throw new InvalidArgumentError('Write an IP address and a port, such as 10.0.0.1:8694 or [::1]:8694.')
}

function addName(word: string, before: readonly string[]): readonly string[] {
  if (/^[\w.-]+$/.test(word)) return [...before, word]
  throw new InvalidArgumentError('Write only the name, such as alpha.example.com.')
}

async function pageCommand(runDir: string, { listen, allowHost }: Flags, terminal: Terminal): Promise<number> {
  // Loaded only when needed, so that the other commands start without node:http.
  const { servePage, urlOf } = await import('../../web/server/servePage.ts')
  const addresses = listen ?? [parseAddress(usualAddress)!]
  try {
    const servers = await servePage({ runDir, listen: addresses, allowHost })
    terminal.out(`the page is at ${servers.map(urlOf).join(' and ')}; to end, press Ctrl-C\n`)
  } catch (error) {
    return failOn(terminal)(exit.failed, whyNotServed(error as Error))
  }
  if (addresses.some(({ host }) => !/^(127\.|::1$)/.test(host)))
    terminal.err('tandem: the page has no login: each host that reaches this address can read the status\n')
  await new Promise<void>(resolve => terminal.whenInterrupted(resolve))
  return exit.done
}

function whyNotServed({
  code,
  message,
  address,
  port,
}: NodeJS.ErrnoException & { address?: string; port?: number }): string {
  if (code === 'EADDRINUSE')
    return `port ${port} of ${address} is in use, perhaps by tandem-page.socket; open the page there, or name another port with --listen`
  if (code === 'EADDRNOTAVAIL') return `${address} is no address of this host; to see its addresses, type: ip address`
  if (code === 'EACCES' && port !== undefined)
    return `only root can use port ${port}; name a port above 1023 with --listen`
  return `the page cannot be served: ${message}`
}
