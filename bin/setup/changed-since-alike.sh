# MARK PATH...: prints the files that have changed on this node since it was last like the other one. Without a later MARK, that was
# when tandemd was enabled.
. ./lib-trust.sh
since=$(stat -c %.9Z "$1" /etc/systemd/system/*.wants/tandemd.service 2>/dev/null | sort -n | tail -n 1); shift
[ -n "$since" ] || exit 0
for path; do
  (reach "$path" && is_there "$leaf" || exit 0
  find "$leaf" -xdev -newerct "@$since" ! -name '*[[:cntrl:]]*' -printf "%p\\n" | folder=${path%/*} awk '{ print ENVIRON["folder"] substr($0, 2) }')
done
