# PID: fails if another command that changes the hosts runs on this host.
. ./lib-work.sh
[ -d $work ] || mkdir -m 700 $work
exec 9>>$work/pid
flock 9
if read -r pid <$work/pid && [ "$pid" != "$1" ] && grep -qsxzE 'setup|add|replace|close|sync|patch' "/proc/$pid/cmdline"; then
  echo "another command of Tandem changes this host, as process $pid; wait until it has ended" >&2
  exit 1
fi
echo "$1" >$work/pid
