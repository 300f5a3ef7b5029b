/** Types `tandem setup` on the first of two machines, and breaks it off when it announces a step. */
import type { GuestName } from '../lab/lab.ts'

export const ways = ['Ctrl-C', 'a lost connection', 'a failure', 'a power cut'] as const

export interface Machines {
  /** Runs a shell command on the first machine. Returns its exit code. */
  start(line: string, onOutput: (text: string) => void): Promise<number | undefined>
  sh(host: GuestName, line: string): Promise<string>
  off(host: GuestName): Promise<void>
  on(host: GuestName): Promise<void>
}

const pid = '"$(cat /run/typed.pid)"'

/** Kills what the command runs on a machine, for a second from the first program on. Each such program leads a process group. */
const killPrograms = `programs() { pgrep -f '^timeout -k 3 '; }
for try in $(seq 200); do ! programs || break; sleep 0.02; done
end=$(($(date +%s) + 1))
while for group in $(programs); do kill -KILL -"$group"; done; [ "$(date +%s)" -le $end ]; do sleep 0.1; done`

/** Returns the exit code, which is undefined after a power cut, and the output. Both machines run again afterwards. */
export async function breakOff(machines: Machines, command: string, step: string, way: (typeof ways)[number]) {
  const acts = {
    'Ctrl-C': () => machines.sh('n1', `kill -INT ${pid}`),
    'a failure': () => machines.sh(/^(n2|beta)/.test(step) ? 'n2' : 'n1', killPrograms),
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
