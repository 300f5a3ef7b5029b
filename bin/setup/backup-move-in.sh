# As the account of the server, which is stopped. FOLDER DATADIR HOME REDO UNDO ARIA DATA-FILE...: puts the prepared files in the
# place of those of the server. All else stays: certificates, keys, logs. It may be repeated after a break at any point.
[ -d "${1:?}" ] || exit 0
cd "$1" || exit
new=$1 data=$2 home=$3 redo=$4 undo=$5 aria=$6; shift 6

if [ -e tandem-whole ]; then
  # While these two are folders, the server cannot start, so it never sees a mix of old and new files.
  for file in "$redo/ib_logfile0" "$aria/aria_log_control"; do [ -d "$file" ] || { rm -f "$file"; mkdir "$file"; }; done
  sync "$redo" "$aria"
  for name; do rm -f "$home/$name"; done
  rm -f "$undo"/undo[0-9][0-9][0-9] "$aria"/aria_log.[0-9]* "$data/ib_buffer_pool" "$data"/ddl_recovery*.log
  rm -rf "$data/mysql" "$data/sys" "$data/performance_schema"
  rm -f ./xtrabackup_* ./mariadb_backup_* ./ddl_recovery*.log backup-my.cnf tandem-log
  sync -f "$data"
  rm tandem-whole
  sync .
fi

# A table with DATA DIRECTORY has a file that names its place.
for link in ./*/*.isl; do
  [ -f "${link%.isl}.ibd" ] || continue
  place=$(cat "$link")
  mkdir -p "${place%/*}"
  mv -fT "${link%.isl}.ibd" "$place"
  sync "$place" "${place%/*}"
done
for name; do [ ! -e "$name" ] || mv -fT "./$name" "$home/$name"; done
for name in *; do
  if [ -d "$name" ] && [ -d "$data/$name" ]; then find "./$name" -mindepth 1 -maxdepth 1 -exec mv -ft "$data/$name" {} +; continue; fi
  case $name in
    ib_logfile0 | aria_log_control | '*') ;;
    undo[0-9][0-9][0-9]) if [ -f "$name" ]; then mv -fT "./$name" "$undo/$name"; else mv -T "./$name" "$data/$name"; fi ;;
    aria_log.[0-9]*) mv -fT "./$name" "$aria/$name" ;;
    *) mv -fT "./$name" "$data/$name" ;;
  esac
done
for file in "$aria/aria_log_control" "$redo/ib_logfile0"; do
  [ -e "${file##*/}" ] || continue
  mv -fT "${file##*/}" "$file.new"
done
sync -f "$data" "$home" "$redo" "$undo" "$aria"
for file in "$aria/aria_log_control" "$redo/ib_logfile0"; do
  [ -e "$file.new" ] || continue
  [ ! -d "$file" ] || rmdir "$file"
  mv -T "$file.new" "$file"
done
sync "$redo" "$aria"
cd / && rm -rf "$new"
