/** A sample is an acknowledgement and a downtime for a service of its own. Setting it sends no notification, and so saves nothing. */
import type { GuestName, Lab } from '../../lab/lab.ts'
import { until } from '../../lab/pair.ts'

export interface Sample {
  readonly service: string
  /** When the commands were written to Nagios. */
  readonly setMs: number
}

const folder = '/var/lib/nagios4'

export async function setSample(lab: Lab, guest: GuestName, nth: number): Promise<Sample> {
  const service = `sample-${nth}`
  const nowS = Math.floor(Date.now() / 1_000)
  const commands = [
    `ACKNOWLEDGE_SVC_PROBLEM;lab;${service};2;0;0;operator;known`,
    `SCHEDULE_SVC_DOWNTIME;lab;${service};${nowS};${nowS + 86_400};1;0;0;operator;planned`,
  ]
  const lines = commands.map(command => `'[${nowS}] ${command}'`).join(' ')
  await lab.sh(guest, `test -p ${folder}/rw/nagios.cmd && printf '%s\\n' ${lines} >${folder}/rw/nagios.cmd`)
  return { service, setMs: Date.now() }
}

/** Returns the services that have both parts of a sample. Waits for the status file of a Nagios that started after `sinceMs`. */
export async function servicesWithSample(lab: Lab, guest: GuestName, sinceMs: number): Promise<ReadonlySet<string>> {
  const read = async () => {
    const { stdout } = await lab.exec(guest, ['cat', `${folder}/status.dat`])
    return Number(/^\tprogram_start=(\d+)$/m.exec(stdout)?.[1]) * 1_000 > sinceMs && stdout
  }
  const blocks = (await until(`the status file of a new Nagios on ${guest}`, 60_000, read, 1_000)).split('\t}\n')
  const servicesWith = (text: string): string[] =>
    blocks.filter(block => block.includes(text)).map(block => /\tservice_description=(.*)/.exec(block)?.[1] ?? '')
  const inDowntime = servicesWith('servicedowntime {')
  return new Set(servicesWith('\tproblem_has_been_acknowledged=1').filter(name => inDowntime.includes(name)))
}
