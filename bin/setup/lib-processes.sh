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

# PID. The file may have been replaced by an upgrade. The account of the process has chosen its name.
program_of() { readlink -n "/proc/$1/exe" | tr '[:cntrl:]' '?' | sed 's/ (deleted)$//'; }

# PID: fails if the folder in which that server works has pipes. It would wait for ever on one, and so would a client.
refuse_pipes() {
  pipes=$(cd -P "/proc/$1/cwd" && find "$PWD" -xdev -ignore_readdir_race -type p 2>/dev/null | head -n 20 | paste -sd ' ') || :
  [ -z "$pipes" ] || { printf 'the data of the server have a pipe in the place of a file: %s; remove that, or put the file back\n' "$pipes" >&2; exit 1; }
}
