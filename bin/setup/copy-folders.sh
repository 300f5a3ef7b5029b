# Takes `yes` for the last copy or `no`, and then FOLDER NAME of each folder; the name of the mount point is empty.
#
# rsync skips a file whose size and time are as before, which misses a write in the same instant, and one through a mapping. So all
# files that have changed since the last copy began are copied first, and `sync` makes the next write through a mapping count as a
# change.
. ./lib-work.sh
echo "$PPID" >$work/copy.pid
is_last=$1; shift
since=$(cat $work/since 2>/dev/null) || :
began=$(($(date +%s) - 2))
sync

# Exit code 24 means that a file has vanished, as it may while the service runs.
carry() { rsync -aHAXS --numeric-ids --modify-window=-1 --force "$@" || { code=$?; [ "$code$is_last" = 24no ] || exit "$code"; }; }

: >$work/linked
while [ $# -gt 0 ]; do
  if [ -d "$1" ]; then
    [ -z "$since" ] || (cd "$1" && find . -ignore_readdir_race -type f -newerct "@$since" -print0) |
      carry --ignore-times --ignore-missing-args --from0 --files-from=- "$1/" "$staging/$2"
    # The mount point comes last, and leaves the copies of the other folders alone.
    if [ -n "$2" ]; then others=/dev/null; else others=$work/linked; fi
    carry --delete --filter='P /lost+found' --exclude-from=$others "$1/" "$staging/$2"
  fi
  echo "/$2" >>$work/linked
  shift 2
done
echo "$began" >$work/since
sync -f $staging
