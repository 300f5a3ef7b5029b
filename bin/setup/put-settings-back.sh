# The undo of unpack-settings. Takes ENDING PATH..., and after `--` the paths that were not there.
ending=$1; shift
while [ "$1" != -- ]; do
  if [ -e "$1$ending" ] || [ -L "$1$ending" ]; then rm -rf "$1"; mv -T "$1$ending" "$1"; fi
  shift
done
rm -rf "$@"
systemctl daemon-reload
