# Takes lines KIND PATH as input, and prints what is there. KIND is `named` for a file or folder, `folder`, or `tree` for all files
# below a folder. The fields are separated by tabs:
#   real PATH REAL                        where the path leads
#   link PATH                             a symbolic link on the way
#   folder PATH MODE OWNER GROUP TYPE     a folder on the way, or at the end; TYPE is that of its file system
#   file PATH BYTES
#   package PATH NAME                     a package has that file or link
tab=$(printf '\t')

walk() {
  at='' rest=${1#/} hops=0
  while [ -n "$rest" ]; do
    name=${rest%%/*}
    case $rest in */*) rest=${rest#*/} ;; *) rest='' ;; esac
    case $name in '' | .) continue ;; ..) at=${at%/*}; continue ;; esac
    at=$at/$name
    if [ -L "$at" ]; then
      printf 'link\t%s\nreal\t%s\t%s\n' "$at" "$at" "$(realpath -m "$at")"
      hops=$((hops + 1)); [ $hops -lt 40 ] || return 0
      to=$(readlink "$at")
      case $to in /*) at='' ;; *) at=${at%/*} ;; esac
      rest=$to/$rest
    elif [ -d "$at" ]; then
      printf 'folder\t%s\t%s\t%s\n' "$at" "$(stat --printf '%a\t%U\t%G' "$at")" "$(stat -fc %T "$at")"
    else
      [ "$kind" = folder ] || [ ! -f "$at" ] || stat --printf 'file\t%n\t%s\n' "$at"
      return 0
    fi
  done
}

found=$(while read -r kind path; do
  printf 'real\t%s\t%s\n' "$path" "$(realpath -m "$path")"
  walk "$path"
  [ "$kind" != tree ] || [ ! -d "$path" ] ||
    find "$(realpath "$path")" -name bitcode -prune -o -name man -prune -o -type f -printf 'file\t%p\t%s\n' -o -type l -printf 'link\t%p\n'
done | awk '!seen[$0]++')
printf '%s\n' "$found"

paths=$(printf '%s\n' "$found" | grep -E "^(file|link)$tab" | cut -f2) || :
[ -n "$paths" ] || exit 0
if [ -d /var/lib/dpkg/info ]; then
  # dpkg -S needs long for each path. An old package lists /bin for /usr/bin.
  # shellcheck disable=SC2062
  printf '%s\n' "$paths" | sed -E 'p; s,^/usr(/s?bin/|/lib),\1,' | grep -sHxF -f - -- /var/lib/dpkg/info/*.list |
    sed -E "s,^.*/info/([^:/]+)(:[^:/]+)?\\.list:(.*),package$tab\\3$tab\\1,; s,$tab(/s?bin/|/lib),$tab/usr\\1," || :
elif command -v rpm >/dev/null; then
  printf '%s\n' "$paths" | while read -r path; do
    if name=$(rpm -qf --qf '%{NAME}\n' "$path" 2>/dev/null); then printf 'package\t%s\t%s\n' "$path" "${name%%[[:space:]]*}"; fi
  done
fi
