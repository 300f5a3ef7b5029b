# NAME PATH...: prints an archive for unpack-settings, without the files of that name.
. ./lib-archives.sh
pack_each "$@"
tar -C "$archives" -czf - . | base64
