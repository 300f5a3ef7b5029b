# Takes lines KIND BY PATH as input, and prints what is there. KIND is `named` for a file or folder, `folder`, or `tree` for all files
# below a folder. BY is `root` if a file of root names the path. Names with control characters are left out. The fields are separated by tabs:
#   real PATH REAL                        where the path leads
#   link PATH                             a symbolic link on the way
#   folder PATH MODE OWNER GROUP TYPE     a folder on the way, or at the end; TYPE is that of its file system
#   file PATH BYTES
#   package PATH NAME                     a package has that file or link
#   root PATH                             no account but root has chosen the way there
. ./lib-trust.sh
tab=$(printf '\t')

say_real() { printf 'real\t%s\t%s\n' "$1" "$(realpath -zm -- "$1" | tr -d '\0' | tr '[:cntrl:]' '?')"; }

walk() {
  at='' rest=${1#/} hops=0
  while [ -n "$rest" ]; do
    name=${rest%%/*}
    case $rest in */*) rest=${rest#*/} ;; *) rest='' ;; esac
    case $name in '' | .) continue ;; ..) at=${at%/*}; continue ;; esac
    case $name in *[[:cntrl:]]*) at=''; return 0 ;; esac
    at=$at/$name
    [ "$by" != root ] || printf 'root\t%s\n' "$at"
    if [ -L "$at" ]; then
      printf 'link\t%s\n' "$at"; say_real "$at"
      [ "$by" != root ] || is_roots_link "$at" || by=service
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

found=$(while read -r kind by path; do
  say_real "$path"
  walk "$path"
  if [ "$kind" != tree ] || ! is_folder "$at"; then continue; fi
  also=''
  [ "$by" != root ] || also='root\t%p\n'
  find "$at" \( -name bitcode -o -name man -o -name '*[[:cntrl:]]*' \) -prune -o -type f -printf "file\\t%p\\t%s\\n$also" -o -type l -printf "link\\t%p\\n$also"
done | awk '!seen[$0]++')
printf '%s\n' "$found"

paths=$(printf '%s\n' "$found" | grep -E "^(file|link)$tab" | cut -f2) || :
[ -n "$paths" ] || exit 0
printf '%s\n' "$paths" | (
. ./packages-of.sh
)
