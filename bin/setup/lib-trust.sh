# The only way in which the scripts of setup touch a path that another account may change, or run a program that a service names.
#
# Such an account can swap a name for a link or a pipe at any moment. So root enters the folder, asks the kernel where it is, and then
# uses only names in that folder, with calls that follow no link. It makes new files in a folder of its own, and renames them into place.
. ./lib-flush.sh
# Otherwise tar takes \057 in a name for a slash.
export TAR_OPTIONS=--no-unquote

# KEY VALUE: prints one line, whatever the value has.
say() {
  case $2 in *[[:cntrl:]]*) set -- "$1" "$(printf %s "$2" | tr '[:cntrl:]' '?')" ;; esac
  printf '%s %s\n' "$1" "$2"
}

# PATH WHY
distrust() { say "$(printf %s "$1" | tr '[:cntrl:]' '?')" "$2" >&2; exit 1; }
refuse_link() { distrust "$1" 'is a symbolic link that another account than root can change, so root does not follow it; let root alone own the link and its folders, or put what it leads to in its place'; }

is_there() { [ -e "$1" ] || [ -L "$1" ]; }
is_folder() { [ -d "$1" ] && [ ! -L "$1" ]; }

# PATH: prints UID PLACE for each place on the way that another account can change. UID is `*` for a group, an ACL, or all.
changers() (
  at='' rest=$1 hops=0
  set -- /
  while [ -n "$rest" ]; do
    name=${rest%%/*}; rest=${rest#"$name"}; rest=${rest#/}
    case $name in '' | .) continue ;; ..) at=${at%/*}; continue ;; esac
    at=$at/$name
    is_there "$at" || break
    set -- "$@" "$at"
    [ -L "$at" ] || continue
    hops=$((hops + 1))
    if [ $hops -gt 40 ] || ! to=$(readlink "$at"); then say '*' "$at"; exit; fi
    case $to in /*) at='' ;; *) at=${at%/*} ;; esac
    rest=$to/$rest
  done
  # shellcheck disable=SC2012 # only ls shows that a file has an ACL
  ls -ldnqU -- "$@" 2>/dev/null | {
    while read -r mode _ uid gid _; do
      [ "$uid" = 0 ] || say "$uid" "$1"
      case $mode:$gid:$# in
        l*) ;;
        ?????????[tT]*:1) say '*' "$1" ;;
        ?????????[tT]*) ;; # in such a folder, only the owner of the next name can replace it
        ????????w* | ?????w????+*) say '*' "$1" ;;
        ?????w*) [ "$gid" = 0 ] || [ "$gid" = 50 ] || say '*' "$1" ;; # root and staff, as in src/config/permissions.ts
      esac
      shift
    done
    [ $# = 0 ] || say '*' "$1"
  }
)

# PATH: whether only root can change it, and the way to it.
roots_alone() { [ -z "$(changers "$1")" ]; }

# LINK, by the real path of its folder.
is_roots_link() { roots_alone "${1%/*}/" && [ "$(stat -c %u -- "$1")" = 0 ]; }

# NAME...: prints the path of the first of these programs that is installed, if root may run it.
roots_program() (
  for name; do ! found=$(command -v "$name") || break; done
  [ -n "$found" ] || distrust "$1" 'is not installed'
  place=$(changers "$found" | sed -n '1s/^[^ ]* //p')
  [ -z "$place" ] || distrust "$found" "is not run as root, because another account can change $place; let root alone own that and write to it"
  printf '%s\n' "$found"
)

must_be_in() { [ "$(readlink /proc/self/cwd)" = "${1:-/}" ] || distrust "$1" 'was replaced while root entered it'; }

# FOLDER [make]: changes to it, through no links but those of root, and sets $real_folder. Returns 1 if it is missing.
enter() {
  case $1 in /*) _rest=$1 ;; *) distrust "$1" 'is not a full path' ;; esac
  real_folder='' _hops=0
  cd /
  while [ -n "$_rest" ]; do
    _name=${_rest%%/*}; _rest=${_rest#"$_name"}; _rest=${_rest#/}
    case $_name in '' | .) continue ;; ..) _rest=${real_folder%/*}/$_rest real_folder=''; cd /; continue ;; esac
    if [ -L "./$_name" ]; then
      _hops=$((_hops + 1))
      if [ $_hops -gt 40 ] || ! is_roots_link "$real_folder/$_name"; then refuse_link "$real_folder/$_name"; fi
      _rest=$(readlink "./$_name")/$_rest
      case $_rest in /*) real_folder=''; cd / ;; esac
      continue
    fi
    if [ ! -e "./$_name" ]; then
      [ "$2" = make ] || return 1
      must_be_in "$real_folder"
      (umask 022; mkdir "./$_name") || [ -d "./$_name" ] || distrust "$real_folder/$_name" 'cannot be made'
    fi
    real_folder=$real_folder/$_name
    cd -P "./$_name" 2>/dev/null || distrust "$real_folder" 'is not a folder'
  done
  must_be_in "$real_folder"
}

# PATH [make]: enters the folder of the path, and sets $leaf to ./NAME.
reach() {
  leaf=${1%/}; _above=${leaf%/*}/ leaf=./${leaf##*/}
  case $1 in /*) ;; *) distrust "$1" 'is not a full path' ;; esac
  case $leaf in ./ | ./. | ./..) distrust "$1" 'does not end with a name' ;; esac
  enter "$_above" "$2"
}
reached() { printf '%s\n' "$real_folder${leaf#.}"; }

# FILE: as `reach`, but also through a link of root at the end. Returns 1 if the file is missing.
reach_file() {
  reach "$1" || return 1
  if [ -L "$leaf" ] && [ -e "$leaf" ]; then
    is_roots_link "$(reached)" || refuse_link "$(reached)"
    _to=$(readlink "$leaf")
    case $_to in /*) reach_file "$_to" ;; *) reach_file "$real_folder/$_to" ;; esac
    return
  fi
  [ -e "$leaf" ] || return 1
  [ -f "$leaf" ] || distrust "$(reached)" 'is not a plain file'
}

# FILE
read_file() (reach_file "$1" && dd if="$leaf" iflag=nofollow,nonblock bs=64K status=none)

# After `reach`, in a subshell: changes to a new folder in that one, which only root can enter. It is removed when the subshell ends.
open_draft() {
  _draft=$(mktemp -d .tandem.XXXXXXXX) || distrust "$real_folder" 'cannot be written'
  cd -P "./$_draft" || exit
  must_be_in "$real_folder/$_draft"
  # shellcheck disable=SC3067
  if [ ! -O . ] || [ -z "$(find . -maxdepth 0 -empty ! -perm /077)" ]; then distrust "$real_folder/$_draft" 'was replaced while root entered it'; fi
  trap 'find . -mindepth 1 -delete; cd -P .. && rmdir "./$_draft"' EXIT
}

# NAME [ENDING]: moves it out of the draft, into the place of $leaf. That replaces a link or a pipe, and does not open it.
publish() { mv -T "$1" "../$leaf$2" || distrust "$(reached)$2" 'cannot be replaced'; }
publish_file() { flush "$1" && publish "$@" && flush ..; }

# After `publish`: with SELinux, a new name has the label of its folder, and not the one that the policy has for it.
relabel() { ! selinuxenabled 2>/dev/null || restorecon -R -- "$(reached)"; }

# PATH MODE [BYTES [OWNER]]: writes its input, or just so many bytes of it. The file appears whole, or not at all.
put_file() (
  reach "$1" make; open_draft
  if [ -z "$3" ]; then cat >new; else head -c "$3" >new && [ "$(wc -c <new)" = "$3" ]; fi &&
    chmod "$2" new && { [ -z "$4" ] || chown -- "$4" new; } && publish_file new
)

# FILE ENDING COMMAND...: replaces the file, if it exists, by what the command makes of it. With an ending, the former file stays.
filter_file() (
  reach_file "$1" || exit 0
  ending=$2; shift 2
  open_draft
  # A hard link holds the file, whatever happens to its name.
  if ! ln -PT "../$leaf" old || [ -L old ] || [ ! -f old ]; then distrust "$(reached)" 'is not a plain file'; fi
  cp -a old new && "$@" <old >new && { [ -z "$ending" ] || publish_file old "$ending"; } && publish_file new
)

# PATH MODE OWNER GROUP: makes the folder if nothing has its name. An owner or a group that this host lacks stays root.
put_folder() (
  reach "$1" make
  ! is_there "$leaf" || exit 0
  open_draft
  mkdir new && { ! getent passwd "$3" >/dev/null || chown -- "$3" new; } && { ! getent group "$4" >/dev/null || chgrp -- "$4" new; } &&
    chmod "$2" new && publish new && relabel
)

# PATH TARGET
put_link() (reach "$1" make; ln -sT -- "$2" "$leaf" || distrust "$1" 'cannot become a link'; relabel)

# PATH FROM TO: changes the ending of a name, if it exists. Both endings may be empty.
rename() (
  reach "$1" && is_there "$leaf$2" || exit 0
  mv -T "$leaf$2" "$leaf$3" || distrust "$1$2" "cannot be renamed to $1$3"
)

# PATH: removes it with all that is below. Where an account could have put another folder in its place, that account does it.
remove() (
  reach "$1" || exit 0
  if ! is_folder "$leaf"; then rm -f "$leaf"; exit; fi
  if roots_alone "$real_folder/"; then rm -rf --one-file-system "$leaf"; exit; fi
  owner=$(stat -c %u "$leaf")
  [ "$owner" = 0 ] || with_rights_of "$owner" find "$leaf" -xdev -mindepth 1 -delete
  rmdir "$leaf" || distrust "$1" 'cannot be removed; do that by hand'
)

# PATH [OPTION...]: prints an archive with the file, link or folder, as ./NAME. tar opens each name in its folder, and follows no link.
pack() (reach "$1" && shift && tar --acls -cf - "$@" "$leaf")

# FROM TO COMMAND...: runs the command where it finds the folder FROM as TO, read-only, and where the kernel follows no link in it.
# A disk that Tandem unmounts meanwhile must leave that place too, or its group could not move.
without_links() (
  enter "$1" || exit 0
  shift
  # shellcheck disable=SC2016
  unshare --mount --propagation slave sh -ec 'mount --no-canonicalize --bind . "$1"; mount -o remount,bind,ro,nodev,nosymfollow "$1"
    findmnt -no OPTIONS "$1" | grep -q nosymfollow || { echo "a safe copy needs Linux 5.10 or newer, for the mount option nosymfollow" >&2; exit 1; }
    shift; cd /; exec "$@"' sh "$@"
)

look_up() {
  _account=$(getent passwd -- "$1") || distrust "$1" 'is not an account of this host'
  IFS=: read -r _user _ _uid _gid _ _home _ <<END
$_account
END
}

# USER TOOL...: runs a tool of the system with the access that the account has to files. The real user stays root, so the account
# can neither trace the tool nor forge its answer. A shell needs the option -p.
with_rights_of() (
  look_up "$1"; shift
  exec setpriv --euid "$_uid" --egid "$_gid" --groups "$(id -G -- "$_user" | tr ' ' ,)" "$@"
)

# USER FILE: prints a plain file, if the account may read it.
read_as() {
  if [ "$1" = root ]; then read_file "$2"; return; fi
  [ -f "$2" ] && with_rights_of "$1" dd if="$2" iflag=nonblock bs=64K count=16K status=none
}

# USER...: after `reach`, whether one of the accounts could put something else in the place of $leaf, or owns it.
may_replace() {
  for _one; do
    _number=$(id -u -- "$_one" 2>/dev/null) || continue
    [ "$(stat -c %u "$leaf" 2>/dev/null)" != "$_number" ] || return 0
    # shellcheck disable=SC3065
    if [ -k . ] && is_there "$leaf"; then continue; fi
    ! with_rights_of "$_one" test -w . || return 0
  done
  return 1
}

# USER FILE FOLDER: prints the real path of a file that the service of that account has named, if root may change it for the service:
# the account could do so itself, or the file is in that folder of its settings.
reported_file() (
  real=$(realpath -m -- "$2")
  case $real in "$3"/*) ;; *) ! reach "$real" || ! is_there "$leaf" || may_replace "$1" ||
    distrust "$real" "is named by the service, but $1 cannot change it, so root does not either; give it to $1, or move it to $3" ;;
  esac
  printf '%s\n' "$real"
)

# PID: prints the account of the process. One that runs a setuid program has not become root by that.
account_of() (
  uid=$(awk '$1 == "Uid:" { print $2 }' "/proc/$1/status") || exit
  [ "$uid" != 0 ] || [ ! -u "/proc/$1/exe" ] || distrust "$(readlink "/proc/$1/exe")" "is a setuid program, and runs in the place of the server, as process $1"
  id -nu -- "$uid"
)

# USER PROGRAM...: runs any program as the account, without the terminal of root, and with no variables but those for the clients
# of the databases. It ends with its caller. runuser would write two lines to the log each time.
as_account() (
  look_up "$1"; program=$2; shift 2
  [ "$_uid" != 0 ] || program=$(roots_program "$program") || exit
  # shellcheck disable=SC2046
  unset $(awk 'BEGIN { for (name in ENVIRON) if (name ~ /^[A-Za-z][A-Za-z0-9_]*$/ &&
    name !~ /^(PATH|LC_ALL|MYSQL_PWD|PG(HOST|PORT|DATABASE|OPTIONS|PASSWORD|APPNAME|CONNECT_TIMEOUT))$/) print name }')
  cd / && HOME=$_home USER=$_user exec setsid -w setpriv --reuid "$_uid" --regid "$_gid" --init-groups --no-new-privs --pdeathsig KILL -- "$program" "$@"
)
