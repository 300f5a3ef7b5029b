# Takes lines NAME:UID:GROUP:GID:GROUPS:HOME:SHELL:HASH as input. Makes each account that is missing, with these numbers if they are
# free, and adds it to the groups. An empty HASH leaves the password as it is.
. ./lib-trust.sh
while IFS=: read -r name uid group gid groups home shell hash; do
  system=''
  [ "$uid" -ge 1000 ] || system=--system
  if ! getent passwd -- "$name" >/dev/null; then
    if getent group -- "$gid" >/dev/null; then gid=''; fi
    if getent passwd -- "$uid" >/dev/null; then uid=''; fi
    getent group -- "$group" >/dev/null || groupadd $system ${gid:+-g "$gid"} -- "$group"
    useradd $system --no-create-home ${uid:+-u "$uid"} -g "$group" -d "$home" -s "$shell" -- "$name"
  fi
  for one in $groups; do groupadd --system -f -- "$one"; usermod -aG "$one" -- "$name"; done
  [ -z "$hash" ] || printf '%s:%s\n' "$name" "$hash" | chpasswd -e
  case $hash:$home in ?*:/home/?*) put_folder "$home" 700 "$name" "$group" ;; esac
done
