# Asks the NFS server of this node to do nothing (NULL of version 4), which one of its threads must
# answer. Written by "tandem setup", for the key check in agents.ini.
# shellcheck disable=SC2016
answer=$(bash -c 'exec 3<>"/dev/tcp/$0/2049"
  printf "\200\0\0\50\0\0\0\1\0\0\0\0\0\0\0\2\0\1\206\243\0\0\0\4" >&3; head -c 20 /dev/zero >&3
  head -c 28 <&3 | od -An -v -tx1' 127.0.0.1 | tr -d ' \n')
case $answer in 80000018000000010000000100000000*00000000) ;; *) echo "the NFS server does not answer"; exit 1 ;; esac

. ./lib-warnings.sh
look() {
  while read -r path options; do
    on_disk "$(printf %b "$path")"
    case $options in *[\(,]async[,\)]*) alarm "the export $path has the option async, so a crash can lose confirmed writes; write sync there" ;; esac
  done </var/lib/nfs/etab | sort -u
}
remarks nfs
