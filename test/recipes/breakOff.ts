/** Types `tandem setup` on the first of two machines, and breaks it off when it announces a step. */
import type { GuestName } from '../lab/laboratory.ts'

export const ways = ['Ctrl-C', 'a lost connection', 'a failure', 'a power cut'] as const

export interface Machines {
  /** Runs a shell command on the first machine. Returns its exit code. */
  start(line: string, onOutput: (text: string) => void): Promise<number | undefined>
  sh(host: GuestName, line: string): Promise<string>
  off(host: GuestName): Promise<void>
  on(host: GuestName): Promise<void>
}

const pid = '"$(cat /run/typed.pid)"'

/** Kills what the command runs on this machine, as soon as it runs something. Each such program leads a process group. */
const killPrograms = `until groups=$(pgrep -P ${pid} -x timeout) || ! kill -0 ${pid}; do sleep 0.02; done
for group in $groups; do kill -KILL -"$group"; done; :`

/** Returns the exit code, which is undefined after a power cut, and the output. Both machines run again afterwards. */
export async function breakOff(machines: Machines, command: string, step: string, way: (typeof ways)[number]) {
  const acts = {
    'Ctrl-C': () => machines.sh('n1', `kill -INT ${pid}`),
    'a failure': () => machines.sh('n1', killPrograms),
    'a lost connection': () => machines.off('n2'),
    'a power cut': () => machines.off('n1'),
  }
  let said = ''
  let act: Promise<unknown> | undefined
  const code = await machines
    .start(`echo $$ >/run/typed.pid; exec ${command} 2>&1`, text => {
      said += text
      if (said.includes(`\n${step}`)) act ??= acts[way]()
    })
    .catch(() => undefined)
  if (act === undefined) throw new Error(`the command has not come to "${step}":\n${said}`)
  await act
  if (way === 'a lost connection') await machines.on('n2')
  if (way === 'a power cut') await machines.on('n1')
  return { code: way === 'a power cut' ? undefined : code, said }
}
