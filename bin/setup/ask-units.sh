# UNIT...: prints what systemd knows that they need, as KEY VALUE: their files and programs, their rules of AppArmor, their domain of
# SELinux, and the TCP ports on which they listen.
. ./lib-processes.sh
parts=$(systemctl show --value -p ConsistsOf -- "$@" 2>/dev/null) || :
for unit in "$@" $parts; do
  systemctl show -p FragmentPath,DropInPaths,EnvironmentFiles,ExecStartPre,ExecStart,ExecStartPost,ExecStop,User -- "$unit" |
    sed -nE 's/^User=(.+)/user \1/p; s/^EnvironmentFiles=([^ ]+).*/named \1/p; s/^Exec.*\{ path=(\/[^ ]+) .*/named \1/p
      /^(FragmentPath|DropInPaths)=./ { s/^[^=]*=/named /; s/ \//\nnamed \//2g; p }'
done

has_rules() { grep -qsE '^[[:space:]]*([^#[:space:]]|#include)' "$1"; }

# PID. A profile that is disabled is found by the name of its file.
say_apparmor() {
  program=$(program_of "$1") label=$(sed -n 's/ (\(enforce\|complain\))$//p' "/proc/$1/attr/current" 2>/dev/null) || :
  for file in /etc/apparmor.d/*; do
    name=${file##*/}
    [ -f "$file" ] || continue
    [ "$name" = "${program##*/}" ] || [ "/$name" = "$(echo "$program" | sed 's,/,.,2g')" ] ||
      { [ -n "$label" ] && awk -v label="$label" '($1 == "profile" ? $2 : $1) == label && /[{] *$/ { found = 1 } END { exit !found }' "$file"; } || continue
    for one in "$file" "/etc/apparmor.d/local/$name"; do ! has_rules "$one" || echo "named $one"; done
    for one in disable force-complain; do [ ! -e "/etc/apparmor.d/$one/$name" ] || echo "named /etc/apparmor.d/$one/$name"; done
    ! has_rules "$file" || ! has_rules /etc/apparmor.d/tunables/alias || echo named /etc/apparmor.d/tunables/alias
  done
}

for pid in $(main_processes "$@" 2>/dev/null); do
  sed -n 's/^\(.*\) (enforce)$/profile \1/p' "/proc/$pid/attr/current" 2>/dev/null || :
  tr -d '\0' 2>/dev/null <"/proc/$pid/attr/current" | awk -F: '$3 ~ /_t$/ { print "domain", $3 }'
  say_apparmor "$pid"
  ss -Htlnp | awk -v process="pid=$pid," 'index($0, process) { print "listens", $4 }'
done
