# LEFT-OUT PATH...: prints an archive for unpack-settings.
. ./lib-archives.sh
pack_each "$@"
tar -C "$archives" -cf - .
