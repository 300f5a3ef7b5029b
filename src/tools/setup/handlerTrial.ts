/**
 * Lets the kernel call DRBD's handler once on a node. A handler that works in a shell may still fail there, because the kernel gives
 * it another environment, and SELinux other rights.
 */
import { readResources } from '../../agents/drbd/config.ts'
import { callsTandem } from '../../agents/drbd/readiness.ts'
import { attempt, Failure, failure } from '../../common/failure.ts'
import { notANode } from '../../features/drbd/fenceAnswer.ts'
import type { Machine } from './machine.ts'
import { shell } from './shell.ts'
import { printedLines, resultIfReached, type Step, valuesOf } from './steps.ts'

/** The name of the scratch resource and of its peer. Only the answer of tandemd lets the handler say that this is not a node. */
const scratch = 'tandem-trial'

/** No step if the resources do not ask Tandem. */
export async function handlerTrialSteps(
  machine: Machine,
  resources: readonly string[],
  warn: (text: string) => void,
): Promise<Step[]> {
  if (resources.length === 0) return []
  const dump = await printedLines(machine.remote, 'drbdadm dump "$@"', resources)
  const handlers = [...readResources(dump.join('\n')).values()].flatMap(({ options }) =>
    callsTandem(options) ? options.get('handlers.fence-peer')!.replace(/ +\d?>.*/, '') : [],
  )
  return [...new Set(handlers)].map(handler => ({
    node: machine.name,
    says: 'let the kernel call the handler of DRBD, for a scratch resource',
    run: () => callHandler(machine, handler, warn),
  }))
}

async function callHandler({ remote, name }: Machine, handler: string, warn: (text: string) => void): Promise<void> {
  const command = `${handler} -t 2 -r ${scratch} -p ${scratch}`
  const lines = await attempt(printedLines(remote, shell('call-handler'), [command], { timeoutMs: 180_000 }))
  if (lines instanceof Failure) {
    await resultIfReached(remote, ['true'])
    return warn(
      `the handler of DRBD is not tried on ${name}, because no scratch resource can be made: ${lines.message}`,
    )
  }
  const said = valuesOf(lines, 'said').map(line => line.replace(`${scratch}: `, ''))
  if (said.some(line => line.includes(notANode(scratch)))) return
  const [helper = ''] = valuesOf(lines, 'helper')
  const why =
    said.length > 0 ? said.slice(-3) : [`it has not run. The kernel calls ${helper}; for the result, see dmesg`]
  const cure = !helper.startsWith('/')
    ? ['Remove the option usermode_helper of the module drbd from /etc/modprobe.d, and reboot.']
    : valuesOf(lines, 'selinux').length > 0
      ? ['The policy of SELinux for DRBD forbids the connection. Type on both nodes: semanage permissive -a drbd_t']
      : []
  throw failure`${[`${handler} does not reach tandemd when the kernel of ${name} calls it, so writes would freeze when the other node dies:`, ...why.map(line => `  ${line}`), ...cure].join('\n')}`
}
