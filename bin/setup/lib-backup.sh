# Where backup-install.sh puts the programs that it cannot install as a package.
unpacked=/var/cache/tandem-backup
PATH=$PATH:$unpacked:/usr/libexec
