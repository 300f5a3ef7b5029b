# `prepare`, `write`, `read` or `remove`, and MOUNT NUMBER: the test client of a plain folder. Its folder exists only on the replicated
# disk, so a write cannot land below the empty mount point.
. ./lib-trust.sh
folder=$2/.tandem-drill
case $1 in
  prepare | remove)
    ! is_folder "$folder" || remove "$folder/writes"
    remove "$folder"
    [ "$1" = prepare ] || exit 0
    put_folder "$folder" 700 root root
    put_file "$folder/writes" 600 </dev/null
    enter "$folder"; sync -f .
    ;;
  write)
    enter "$folder" || distrust "$folder" 'is missing'
    # shellcheck disable=SC3067
    [ -O . ] || distrust "$folder" 'does not belong to root any more'
    echo "$3" | dd of=writes oflag=append,nofollow,nonblock conv=notrunc,nocreat,fsync status=none
    ;;
  read) read_file "$folder/writes" ;;
esac
