# 'UNIT...' FOLDER...: prints the processes that use a folder, and would outlive the stop of these units, as `sure` or `perhaps` PID NAME
# FOLDER. A unit may have handed its server to a container engine, or to a session of su. That is assumed only while no process of the
# units has the data.
. ./lib-users.sh
units=$1; shift
# shellcheck disable=SC2086
groups=$([ -z "$units" ] || systemctl show --value -p ControlGroup -- $units | sed -n 's,.\+,&/,p')
refuse() { pid=${1#/proc/}; is_elsewhere "$1" || echo "${pid%%/*} $path"; }
all_users() {
  for path; do
    find_users
    # A disk cannot be unmounted below a shell.
    ! is_volume "$path" || find /proc/[0-9]*/cwd -maxdepth 0 \( -lname "$path" -o -lname "$path/*" \) 2>/dev/null |
      while read -r user; do refuse "$user"; done
  done | sort -u
}
is_of_units() { [ -n "$groups" ] && sed 's,$,/,' "/proc/$1/cgroup" 2>/dev/null | grep -qF -- "$groups"; }

has_own='' others=''
for pid in $(all_users "$@" | cut -d' ' -f1); do
  if is_of_units "$pid"; then has_own=yes; else others="$others $pid "; fi
done
[ -n "$others" ] || exit 0
# A job that ends by itself is no obstacle.
sleep 1
all_users "$@" | while read -r pid path; do
  case $others in *" $pid "*) ;; *) continue ;; esac
  name=$(tr -c '[:graph:]\n' '?' <"/proc/$pid/comm" | head -n 1) 2>/dev/null
  is=sure
  [ -n "$has_own" ] || [ -z "$units" ] ||
    [ "$(stat -c %u "/proc/$pid" 2>/dev/null) $(stat -Lc %d:%i "/proc/$pid/root" 2>/dev/null)" = "0 $(stat -c %d:%i /)" ] || is=perhaps
  [ -z "$name" ] || echo "$is $pid $name $path"
done
