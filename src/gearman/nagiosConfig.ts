/** What the bridge needs from nagios.cfg. */
import { readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { checkPrograms } from './checkPrograms.ts'
import { fieldsOf } from './querySocket.ts'

export interface NagiosConfig {
  readonly querySocket: string
  readonly commandFile: string
  readonly statusFile: string
  readonly objectsFile: string
  /** The unit of `check_interval`, in seconds. */
  readonly intervalS: number
  /** Reads the check programs from the files as they are now. Throws if a file cannot be read. */
  programs(): Set<string>
}

const settingLines = (path: string): string[] =>
  readFileSync(path, 'utf8')
    .split('\n')
    .map(line => line.trim().replace(/\s*=\s*/, '='))

/** Throws an error for the operator if the file cannot be read, or if the bridge cannot work with its settings. */
export function readNagiosConfig(path: string): NagiosConfig {
  const settings = fieldsOf(settingLines(path))
  const file = (name: string): string => {
    if (!settings[name] || settings[name] === '/dev/null')
      throw new Error(`${path}: ${name} names no file; write a line ${name}=FILE`)
    return resolve(dirname(path), settings[name])
  }
  if (settings.check_external_commands === '0')
    throw new Error(`${path}: lost checks can be repeated only with external commands; write check_external_commands=1`)
  const [commandFile, objectsFile] = [file('command_file'), file('object_cache_file')]
  return {
    querySocket: settings.query_socket ? file('query_socket') : resolve(dirname(commandFile), 'nagios.qh'),
    commandFile,
    statusFile: file('status_file'),
    objectsFile,
    intervalS: Number(settings.interval_length ?? 60),
    programs() {
      const lines = settingLines(path)
      const macroFiles = lines.flatMap(line => /^resource_file=(.*)/.exec(line)?.[1] ?? [])
      const macros = fieldsOf(macroFiles.flatMap(name => settingLines(resolve(dirname(path), name))))
      return checkPrograms(readFileSync(objectsFile, 'utf8'), lines.join('\n'), macros)
    },
  }
}
