# USER...: takes paths as input. Prints `sees PATH` for a file that one of the accounts may read, and for a folder or link that it finds;
# and `adds PATH` if it may write to the folder above.
. ./lib-trust.sh
paths=$(cat)
for user; do
  id -- "$user" >/dev/null 2>&1 || continue
  # shellcheck disable=SC2016
  printf '%s\n' "$paths" | with_rights_of "$user" sh -pc '
    while IFS= read -r path; do
      if [ -L "$path" ] || [ -d "$path" ] || [ -r "$path" ]; then printf "sees %s\n" "$path"; fi
      [ ! -w "${path%/*}/" ] || printf "adds %s\n" "$path"
    done'
done
