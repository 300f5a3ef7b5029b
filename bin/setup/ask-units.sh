# UNIT...: prints what systemd knows that they need, as KEY VALUE: their files and programs, their profile of AppArmor, and the TCP
# ports on which they listen.
. ./lib-processes.sh
parts=$(systemctl show --value -p ConsistsOf -- "$@" 2>/dev/null) || :
for unit in "$@" $parts; do
  systemctl show -p FragmentPath,DropInPaths,EnvironmentFiles,ExecStartPre,ExecStart,ExecStartPost,ExecStop,User -- "$unit" |
    sed -nE 's/^User=(.+)/user \1/p; s/^EnvironmentFiles=([^ ]+).*/named \1/p; s/^Exec.*\{ path=(\/[^ ]+) .*/named \1/p
      /^(FragmentPath|DropInPaths)=./ { s/^[^=]*=/named /; s/ \//\nnamed \//2g; p }'
done
for pid in $(main_processes "$@" 2>/dev/null); do
  sed -n 's/^\(.*\) (enforce)$/profile \1/p' "/proc/$pid/attr/current" 2>/dev/null || :
  ss -Htlnp | awk -v process="pid=$pid," 'index($0, process) { print "listens", $4 }'
done
