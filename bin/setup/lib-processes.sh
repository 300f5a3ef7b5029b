# Prints the main process of each unit, and of the parts that start with it.
main_processes() {
  for unit; do
    systemctl show -p MainPID,Wants,ConsistsOf -- "$unit" | {
      wanted='' parts=''
      while IFS='=' read -r key value; do
        case $key=$value in MainPID=[1-9]*) echo "$value" ;; Wants=*) wanted=" $value " ;; ConsistsOf=*) parts=$value ;; esac
      done
      for part in $parts; do
        case $wanted in *" $part "*) systemctl show --value -p MainPID -- "$part" | grep -x '[1-9][0-9]*' || : ;; esac
      done
    }
  done
}

# PID. The file may have been replaced by an upgrade.
program_of() { readlink "/proc/$1/exe" | sed 's/ (deleted)$//'; }

# PID PROGRAM...: runs the program as the user of that process. runuser would write two lines to the log each time.
as_user_of() {
  account=$(getent passwd "$(stat -c %u "/proc/$1")"); shift
  (cd /; HOME=$(echo "$account" | cut -d: -f6) setpriv --reuid "${account%%:*}" --regid "$(echo "$account" | cut -d: -f4)" --init-groups "$@")
}
