/** Finds the check programs that may run on workers. Nagios chooses the worker for a command by its first word. */
import { basename } from 'node:path'

/** The programs of monitoring-plugins, and of Tandem, that examine the host on which they run. */
export const hostPrograms = [
  ...['apt', 'disk', 'file_age', 'ide_smart', 'load', 'log', 'mailq', 'mrtg', 'mrtgtraf', 'nagios', 'procs'],
  ...['sensors', 'swap', 'uptime', 'users'],
]
  .map(name => `check_${name}`)
  .concat('tandem')

/** The settings of nagios.cfg and of objects that name commands. */
const commandUse = /^[ \t]*(\w+_commands?|\w*event_handler)[\t =]+([^\n]+)/gm

/**
 * The first words of the check commands, as Nagios runs them. Leaves out each program that Nagios also uses for something else,
 * such as a notification, and each word that depends on the host or the service.
 *
 * @param objects the text of objects.cache
 * @param mainConfig the text of nagios.cfg
 * @param macros the values of `$USER1$` and so on
 */
export function checkPrograms(objects: string, mainConfig: string, macros: Record<string, string>): Set<string> {
  const lines = objects.matchAll(/^\tcommand_name\t(.*)\n\tcommand_line\t(.*)/gm)
  const expand = (line: string): string => line.replace(/\$USER\d+\$/g, name => macros[name] ?? name)
  const programs = new Map([...lines].map(([, name, line = '']) => [name, expand(line).split(' ')[0]!]))
  const [checks, others] = [new Set<string>(), new Set<string>()]
  for (const [, setting, value = ''] of `${objects}\n${mainConfig}`.matchAll(commandUse)) {
    const uses = setting === 'check_command' ? checks : others
    for (const command of setting?.endsWith('s') ? value.split(',') : [value])
      uses.add(programs.get(command.split('!')[0]!.trim()) ?? '')
  }
  const mayLeave = (program: string): boolean =>
    /^[\w./+-]+$/.test(program) && !others.has(program) && !hostPrograms.includes(basename(program))
  return new Set([...checks].filter(mayLeave))
}
