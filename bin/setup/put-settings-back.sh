# The undo of unpack-settings. Takes ENDING PATH..., and after `--` the paths that were not there.
. ./lib-trust.sh
ending=$1; shift
while [ "$1" != -- ]; do
  if is_there "$1$ending"; then remove "$1"; rename "$1" "$ending" ''; fi
  shift
done
shift
for path; do remove "$path"; done
systemctl daemon-reload
