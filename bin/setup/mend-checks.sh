# FOLDER [NAME]: runs at each installation, in this folder. Setup 0.4.0 has copied whole checks to the FOLDER resource.d, where they would
# keep their faults. Each unchanged copy becomes a call of the check in the package. An edited one is only named, unless it is NAME.
. ./lib-trust.sh
variables='^(address|durable_names|quick_commits|data_folders|data_files)='
call() { echo '#!/bin/sh -e'; grep -E "$variables"; echo "check=$1"; cat call-check.sh; }

for file in "$1"/*; do
  [ -f "$file" ] || continue
  case $(grep -Im1 'Written by "tandem setup", for the key check\|^# answer\. Written by "tandem setup"' "$file") in
    *'each server of PostgreSQL'*) check=check-postgresql sum=1cdbe3126b1ff851ce47078bd0b93c1da4304b65391253c2bf92f212b5d31909 ;;
    *'server of MariaDB'*) check=check-mariadb sum=531e3005834012633a0578230265da967991817745acf13a0802ddecc3abc307 ;;
    '# answer'*) check=check-nfs sum=98ca5289f25444524ba29c52724aba000c83c69a2537166603b2333a9ca27a54 ;;
    *) continue ;;
  esac
  if [ "$(sed -E "1 { /^#!\/bin\/sh -e$/d }; 2,/^#/ { /$variables/d }" "$file" | sha256sum)" = "$sum  -" ] || [ "${file##*/}" = "$2" ]; then
    [ "${file##*/}" != "$2" ] || read_file "$file" | put_file "$1/../$2.old" 600
    new=$(read_file "$file" | call "$check")
    filter_file "$file" '' printf '%s\n' "$new"
    echo "tandem: $file now calls the check of the package"
  else
    echo "tandem: $file is an edited copy of a check of 0.4.0, so it keeps the security faults of that release."
    echo "tandem: To replace it, and keep your text in ${1%/*}/${file##*/}.old, type:"
    echo "tandem:   cd $PWD && sh -e mend-checks.sh $1 ${file##*/}"
  fi
done
