/** Gives the other machine the local rules by which AppArmor or SELinux lets the service use its files and ports. */
import { allInOrder } from '../../common/failure.ts'
import { listed } from '../../common/words.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { patient, printedLines, type Step, script, valuesOf } from './steps.ts'

/** The copied files keep their times, so the cache of AppArmor may look newer than they are. */
const loadProfiles = `is_on=$(cat /sys/module/apparmor/parameters/enabled 2>/dev/null) || :
[ "$is_on" = Y ] || exit 0
for file; do
  if [ -e "/etc/apparmor.d/disable/\${file##*/}" ]; then apparmor_parser --remove "$file" 2>/dev/null || :
  else apparmor_parser --replace --skip-read-cache --write-cache "$file"; fi
done`

/** After the copy of the settings, among which ask-units.sh has named the files of AppArmor. */
export function apparmorSteps({ remote, name }: Machine, copied: readonly string[]): Step[] {
  const profiles = copied.filter(path => /^\/etc\/apparmor\.d\/[^/]+$/.test(path))
  const run = (): Promise<void> => script(remote, loadProfiles, profiles, patient)
  return profiles.length === 0 ? [] : [{ node: name, says: `let AppArmor read ${listed(profiles)} again`, run }]
}

/** `semodule -i` installs with the priority 400, and packages with less. */
const askSelinux = `selinuxenabled 2>/dev/null || exit 0
echo enabled yes
semodule --list-modules=full | awk '$1 == 400 && $2 !~ /^permissive_/ { print "module", $2 }'
! command -v semanage >/dev/null || semanage export | sed -nE 's/^(fcontext|port|boolean|permissive) -[am] /rule &/p'`

/** The part of the path in a rule that is no pattern, such as /srv/db for `fcontext -a -t mysqld_db_t '/srv/db(/.*)?'`. */
const placeIn = (rule: string): string | undefined => /^fcontext .* '?(\/[^\\(.*?[+|']*)[^ ]*$/.exec(rule)?.[1]

export interface ForSelinux {
  readonly packages: readonly string[]
  /** Before any folder is made. */
  readonly steps: readonly Step[]
  readonly warnings: readonly string[]
}

/**
 * Only the rules about these paths, or with the name of the service, are carried over.
 * @param domains the types of its processes, such as mysqld_t.
 */
export async function planSelinux(
  pair: Pair,
  domains: readonly string[],
  paths: readonly string[],
): Promise<ForSelinux> {
  const [here, there] = pair
  const [own = [], theirs = []] = await allInOrder(
    pair.map(({ remote }) => printedLines(remote, askSelinux, [], patient)),
  )
  const lacking = theirs.length === 0 ? [] : own.filter(line => !theirs.includes(line))
  const below = (rule: string): string[] => paths.filter(path => path.startsWith(placeIn(rule) ?? '\0'))
  const rules = valuesOf(lacking, 'rule').filter(
    rule => below(rule).length > 0 || domains.some(domain => rule.includes(domain.replace(/d?_t$/, ''))),
  )
  const step: Step = {
    node: there.name,
    says: `add the local rules of SELinux that ${here.name} has for the service`,
    details: `(${rules.join('; ')})`,
    run: () =>
      script(there.remote, 'semanage import; [ $# = 0 ] || restorecon -i -- "$@"', [...new Set(rules.flatMap(below))], {
        ...patient,
        input: `${rules.join('\n')}\n`,
      }),
  }
  return {
    packages: rules.length === 0 ? [] : ['policycoreutils-python-utils'],
    steps: rules.length === 0 ? [] : [step],
    warnings: [
      ...valuesOf(lacking, 'module').map(
        name =>
          `${there.name} lacks the local module ${name} of SELinux. If the service needs it, type "semodule -E ${name}" on ${here.name}, and give that file to "semodule -i" on ${there.name}`,
      ),
      ...(own.length === 0 && theirs.length > 0
        ? [`SELinux is on only on ${there.name}, so the data have no labels, and it may keep the service from them`]
        : []),
    ],
  }
}
