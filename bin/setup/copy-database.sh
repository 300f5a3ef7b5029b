# NAME ALWAYS OPTION...: runs "tandem mysql reseed mysqlrole::NAME". Without ALWAYS, only if the copy is not finished. The input and the
# output are those of its option --relay. A dump or a clone goes on if the connection is lost; a second call waits for it.
. ./lib-work.sh
name=$1 always=$2; shift 2
[ -d $work ] || mkdir -m 700 $work
exec 9>$work/reseed.lock
flock 9
[ -n "$always" ] || grep -qs '"rebuilding"' "/var/lib/tandem/agents/mysqlrole-$name.json" || exit 0
# Without a NAME in haresources, the files of the resource are called "database".
[ "$name" = database ] || set -- "mysqlrole::$name" "$@"
tandem mysql reseed --relay "$@" 3>&1 >$work/reseed.log 2>&1 9>&- || { tail -n 1 $work/reseed.log >&2; exit 1; }
