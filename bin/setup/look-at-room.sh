# PATH...: for paths in /var/log, /var/cache and /run. Prints `folder PATH` for the folders that they need, `cache PATH` for a cache with
# files of an account, and `log PATH` for a log of an account that lies in /var/log itself.
for path; do
  top=$(printf %s "$path" | grep -oE '^/(run|var/[^/]+)/[^/]+')
  of_account=$(find "$top" -maxdepth 0 \( ! -user root -o -perm -g+w ! -gid 0 \) 2>/dev/null) || continue
  case $top in
  /var/log/journal | /run/lock | /run/user) ;;
  /var/log/*)
    if [ -d "$path" ]; then echo "folder $path"
    elif [ "$path" != "$top" ]; then echo "folder ${path%/*}"
    elif [ -n "$(find "$top" -maxdepth 0 -type f ! -user root)" ]; then echo "log $path"; fi ;;
  *)
    if [ -z "$of_account" ] || [ ! -d "$top" ]; then continue; fi
    echo "folder $top"
    case $top in /var/*) [ -z "$(find "$top" -xdev -type f ! -user root -print -quit)" ] || echo "cache $top" ;; esac ;;
  esac
done | awk '!seen[$0]++'
