/** A script of setup touches a path or runs a found program only through lib-trust.sh, unless this file says why no account can change it. */
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'

const tools =
  'cp|mv|rm|rmdir|ln|mkdir|install(?= [-"/])|touch|truncate|chown|chgrp|chmod|chcon|chattr|setfacl|tar|rsync|dd|tee|mount|setpriv|runuser|su'
const start = String.raw`(?:^|[;&|({\`'"!]|\b(?:then|do|else|if|-exec|exec|xargs)\b)\s*`

const risks = [
  new RegExp(String.raw`${start}(?:${tools}) +[-"'$/.\w]`),
  /\bsed\b[^|]* -(?:\w*i|-in-place)\b/,
  /\bfind\b.* -delete/,
  // A redirection, or a program that reads a file from a variable.
  /(?<![<>=-])(?:>>?|<)(?:"?\$|\/(?!dev\/|proc\/))/,
  new RegExp(
    String.raw`${start}(?:cat|head|tail|base64|sed|grep|awk|sha256sum)\b(?:'[^']*'|[^|;&)'])*(?<!-- |-e|-[fcn]) "\$\{?(?:\d|@|file|path|folder)`,
  ),
  // A program whose name is in a variable, or a client of a database that has not come from its library.
  /(?:^|[;&|(]|\b(?:then|do|else|if|exec)\b)\s*"\$[\w(@][^=]*?"(?: |$)/,
  /(?<!client )(?<![\w|'])(?:psql|\$\{psql\}|mariadb|mysql|my_print_defaults) +-/,
]

const isRisky = (line: string): boolean =>
  risks.some(risk => risk.test(line.replace(/\b(?:with_rights_of|as_account) .*/, '')))

const inWork = [/\$(work|staging)\b|\$\{(workDir|staging)\}/, 'only root can enter /run/tandem-setup'] as const
const asServer = [/./, 'the whole script runs as the account of the server'] as const
const inArchives = [/\$archives\b/, 'a folder from mktemp'] as const

/** For each file: what its risky lines must have, and why that is safe. */
const safe: Readonly<Record<string, readonly [RegExp, string]>> = {
  'add-locales.sh': [/>>\/etc\/locale.gen/, 'a file of the system'],
  'ask-apache.sh': [/^"\$control" -t/, 'from roots_program'],
  'ask-nginx.sh': [/^"\$control" -T/, 'from roots_program'],
  'backup-install.sh': [/\$(archives|unpacked)\b/, 'a folder from mktemp, and one in /var/cache'],
  'backup-look.sh': asServer,
  'backup-move-in.sh': asServer,
  'backup-receive.sh': asServer,
  'backup-send.sh': asServer,
  'clone-move-in.sh': asServer,
  'lib-exchange.sh': asServer,
  'lib-backup.sh': [/grep -vE .FATAL|tail -n 1/, 'only scripts that run as the account of the server call it'],
  'check-nfs.sh': [/<\/var\/lib\/nfs\/etab/, 'exportfs writes it, as root'],
  'ask-units.sh': [/^has_rules\(\)|awk -v label=/, 'files in /etc/apparmor.d'],
  'boot-rules.sh': [/grep -xF -- "\$paths"/, 'patterns, and no file'],
  'call-handler.sh': [/\$scratch\b|\/var\/lib\/drbd\//, 'in folders of DRBD, which belong to root'],
  'claim-host.sh': inWork,
  'copy-database.sh': inWork,
  'copy-folders.sh': inWork,
  'end-copy.sh': inWork,
  'end-guard.sh': [/system\.control/, 'a folder of systemd'],
  'file-client.sh': [/dd of=writes oflag=\S*nofollow,nonblock/, 'after `enter`'],
  'find-service-users.sh': [/^grep -nE .* "\$file" \| while IFS=:/, 'the tables of cron, in its folders'],
  'folder-obstacles.sh': [/^"cp -a " /, 'a text for the administrator'],
  'guard-units.sh': [/system\.control/, 'a folder of systemd'],
  'lib-apt.sh': [/\$(scraps|pins)\b|\/usr\/sbin\/policy-rc\.d$/, 'files from mktemp, and one of the system'],
  'lib-archives.sh': inArchives,
  'look-at-folders.sh': [/^find \. -xdev /, 'after `enter`; the words are tests of find'],
  'lib-local.sh': [/^find "\$top" .* -xdev /, 'find follows no link, and its callers use -execdir'],
  'lib-mariadb.sh': [/"\$\(roots_program |^"\$name" \$\{login/, 'from roots_program'],
  'lib-mounts.sh': [/^grep -sH " \$device " "\$@"/, 'files in /proc'],
  'lib-release.sh': [/^soon\(\)/, 'the tools that `release` names'],
  'lib-volumes.sh': [/mount "\$2"$/, 'after roots_alone'],
  'lib-warnings.sh': [/^keep\(\)|<"\$kept|\/etc\/ha\.d\/haresources/, 'in /run/tandem-checks and /etc/ha.d'],
  'look-at-disk.sh': [/^sed 's\/#\.\*\/\/' "\$file"/, 'fstab and other files of the system'],
  'make-file-system.sh': inWork,
  'mariadb-first-rows.sh': asServer,
  'mend-checks.sh': [/grep -Im1/, "in resource.d, which tandemd uses only if it is root's alone"],
  'note-originals.sh': inWork,
  'on-used-disk.sh': [/\$(staging|used_disk)\b/, 'in a mount point that only root can change, as the plan has seen'],
  'pack-settings.sh': inArchives,
  'place-copies.sh': [/\$staging\b/, 'from a folder that only root can enter, into such a mount point'],
  'remove-resource.sh': [/^rm "\$file"$/, 'in /etc/drbd.d'],
  'renumber-account.sh': [/^ch(own -h|mod) .* -- "\$path"$/, 'a plain file, in a folder that root alone can change'],
  'search-settings.sh': [/^look\(\)/, 'in the copy of look_at_each'],
  'unpack-settings.sh': [
    /\$archives\b|"\$leaf"|^tar --acls -tvvf "\$1"|"\$into"/,
    'in a folder from mktemp, and after open_draft',
  ],
  'boards.ts': [/rmdir \$\{boardsFolder/, 'in the state folder'],
  'database.ts': [
    /\[recordsDir\b|'"\$@"; sync', argv|^"\$client" --defaults-file/,
    'in the state folder, and from roots_program',
  ],
  'databaseTls.ts': [/`rmdir \$\{folder\}/, 'it removes only an empty folder, and no link'],
  'diskSteps.ts': inWork,
  'freeBind.ts': [/for (\(const )?path\b/, 'files in /proc/sys'],
  'hosts.ts': [/>\/etc\/hosts/, 'a file of the system'],
  'install.ts': [/mktemp -d|usualFolders\.stateDir/, 'a folder from mktemp, and the state folder'],
  'ownPackage.ts': [/mktemp -d|DEBIAN|dpkg-query -L|^mv tandem_\*\.deb tandem\.deb/, 'a folder from mktemp'],
  'recipes.ts': [/"\$1\/\.nfs-clients"/, 'on the new disk, while only root can reach it and it follows no link'],
  'record.ts': [/\[setupRecordPath\]/, 'in the state folder'],
  'start.ts': [/^const forget/, 'the state folder'],
  'survey.ts': [/\/etc\/sysctl\.d\/\*/, 'files of the system'],
}

const isComment = (line: string): boolean => /^\s*(#|\/\/|\/?\*)/.test(line)

const risky = ['bin/setup', 'src/tools/setup', 'src/tools/replace', 'src/tools/add'].flatMap(folder =>
  readdirSync(folder)
    .filter(name => name !== 'lib-trust.sh')
    .flatMap(name =>
      readFileSync(`${folder}/${name}`, 'utf8')
        .split('\n')
        .filter(line => !isComment(line) && isRisky(line))
        .map(line => ({ name, line: line.trim() })),
    ),
)

test('no script goes round the library', () =>
  expect(
    risky.filter(({ name, line }) => !safe[name]?.[0].test(line)).map(({ name, line }) => `${name}: ${line}`),
  ).toEqual([]))

test('each exception is needed', () =>
  expect(Object.keys(safe).filter(name => !risky.some(one => one.name === name))).toEqual([]))

test.each([
  'cp -p "$file" "$file.new"',
  '[ -e "$1" ] || install -d -o "$user" "$1"',
  'sed -i --follow-symlinks -e "$program" "$file"',
  'for path; do chown "$3" "$path"; done',
  'printf %s "$text" >"$2"',
  'port=$(sed -n 4p "$1/postmaster.pid")',
  `script(remote, 'rm -f "$1"', [path])`,
  'tr -d x <"$1"',
  'said=$("$program" --initialize-insecure)',
  '"$(command -v mariadb || command -v mysql)" -e "DO 1"',
  'PGPORT=$port psql -c "SELECT 1"',
])('it notices %s', line => expect(isRisky(line)).toBe(true))
