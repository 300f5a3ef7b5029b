/**
 * The stand-in for systemctl on a host without systemd. It reads the command line and answers in the forms of the real one. By default
 * each unit exists, and runs while there is a file /run/units/UNIT.
 */

/** Shell commands that replace the defaults. All but `before` run once for each `$unit`, which is its name without `.service`. */
interface Units {
  /** Runs first, with the whole command line in `$*`. */
  readonly before?: string
  /** Runs before the verb. It may set `$enabled`, the file that exists while the unit is enabled. */
  readonly each?: string
  /** Succeeds if the unit runs. The other commands can call `runs`, `start` and `stop`. */
  readonly runs?: string
  readonly start?: string
  readonly stop?: string
  /** Each prints the value of a property for `show`. */
  readonly properties?: Readonly<Record<string, string>>
  readonly verbs?: Readonly<Record<string, string>>
}

const usualProperties = {
  LoadState: 'echo loaded',
  ActiveState: 'runs && echo active || echo inactive',
  SubState: 'runs && echo running || echo dead',
  Result: 'echo success',
  UnitFileState: '[ -e "$enabled" ] && echo enabled || echo disabled',
}

const usualVerbs = {
  show: 'show',
  start: 'start',
  stop: 'stop',
  restart: 'stop && start',
  enable: 'install -D -m 644 /dev/null "$enabled"; [ -z "$now" ] || start',
  disable: 'rm -f "$enabled"; [ -z "$now" ] || stop',
  'is-active': 'runs',
  'is-enabled': '[ "$(property UnitFileState)" = enabled ]',
  'daemon-reload': ':',
  'reset-failed': ':',
}

const cases = (table: Readonly<Record<string, string>>): string =>
  Object.entries(table)
    .map(([word, commands]) => `${word}) ${commands} ;;`)
    .join('\n')

/** The text of the program. */
export const systemctl = ({
  before = '',
  each = '',
  runs = '[ -e "/run/units/$unit" ]',
  start = 'mkdir -p /run/units; : >"/run/units/$unit"',
  stop = 'rm -f "/run/units/$unit"',
  properties,
  verbs,
}: Units = {}): string => `#!/bin/sh
${before}
runs() { ${runs}; }
start() { ${start}; }
stop() { ${stop}; }
property() { case $1 in ${cases({ ...usualProperties, ...properties })} esac; }
show() {
  for key in $keys; do
    if [ -n "$bare" ]; then property $key; else value=$(property $key); [ -z "$value" ] || echo "$key=$value"; fi
  done
  [ -n "$bare" ] || echo
}
verb= units= keys= bare= now=
while [ $# -gt 0 ]; do
  case $1 in
  -p) shift; IFS=,; for key in $1; do keys="$keys $key"; done; unset IFS ;;
  -s) shift ;;
  --value) bare=yes ;;
  --now) now=yes ;;
  -*) ;;
  *) if [ -z "$verb" ]; then verb=$1; else units="$units \${1%.service}"; fi ;;
  esac
  shift
done
for unit in \${units:-''}; do
  enabled=/run/units/$unit.enabled
  ${each}
  case $verb in
  ${cases({ ...usualVerbs, ...verbs })}
  *) echo "the stand-in for systemctl does not know $verb" >&2; false ;;
  esac || exit
done
`

/** For a unit whose `start` writes the pid of `unshare --pid --fork` to /run/UNIT.pid. `main` prints the pid of its program. */
export const inOwnNamespace = {
  before: 'main() { { read -r pid <"/run/$unit.pid" && cat "/proc/$pid/task/$pid/children"; } 2>/dev/null | grep .; }',
  runs: 'main >/dev/null',
}
