# Takes options of "tandem mysql reseed". The copy goes on if the connection is lost. A second call waits for it, and then finds
# nothing to do.
. ./lib-work.sh
[ -d $work ] || mkdir -m 700 $work
exec 9>$work/reseed.lock
flock 9
grep -qs '"rebuilding"' /var/lib/tandem/agents/mysqlrole-main.json || exit 0
tandem mysql reseed "$@" >$work/reseed.log 2>&1 </dev/null || { tail -n 3 $work/reseed.log >&2; exit 1; }
