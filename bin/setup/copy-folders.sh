# Takes `yes` for the last copy or `no`, and then FOLDER NAME of each folder; the name of the mount point is empty.
#
# rsync skips a file whose size and time are as before, which misses a write in the same instant, and one through a mapping. So all
# files that have changed since the last copy began are copied first, and `sync` makes the next write through a mapping count as a
# change.
. ./lib-trust.sh
. ./lib-work.sh
echo "$PPID" >$work/copy.pid
is_last=$1; shift
since=$(cat $work/since 2>/dev/null) || :
began=$(($(date +%s) - 2))
sync

# Exit code 24 means that a file has vanished, as it may while the service runs.
# FOLDER NAME OPTION...
carry() {
  from=$1 to=$staging/$2; shift 2
  without_links "$from" $work/source rsync -aHAXS --numeric-ids --modify-window=-1 --force "$@" $work/source/ "$to" ||
    { code=$?; [ "$code$is_last" = 24no ] || exit "$code"; }
}

mkdir -p $work/source
: >$work/linked
while [ $# -gt 0 ]; do
  if [ -d "$1" ]; then
    [ -z "$since" ] || (enter "$1" && find . -ignore_readdir_race -type f -newerct "@$since" -print0) |
      carry "$1" "$2" --ignore-times --ignore-missing-args --from0 --files-from=-
    # The mount point comes last, and leaves the copies of the other folders alone.
    if [ -n "$2" ]; then others=/dev/null; else others=$work/linked; fi
    carry "$1" "$2" --delete --filter='P /lost+found' --exclude-from=$others
  elif [ -z "$2" ] && selinuxenabled 2>/dev/null; then
    # A new file system has no label, so no service could enter it.
    chcon "$(matchpathcon -n "$1")" "$staging"
  fi
  echo "/$2" >>$work/linked
  shift 2
done
echo "$began" >$work/since
sync -f "$staging"
