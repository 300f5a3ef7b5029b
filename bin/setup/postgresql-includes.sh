# USER FILE...: prints the folders of `include_dir` in these files of the server, and the files that they name with @.
. ./lib-trust.sh
user=$1; shift
for file; do
  read_as "$user" "$file" | sed -nE "s/#.*//; s/^[[:space:]]*include_dir[ =]*'([^']+)'.*/\1/p; s/.*[[:space:],]@([^[:space:],]+).*/\1/p" |
    while read -r path; do
      case $path in /*) ;; *) path=${file%/*}/$path ;; esac
      realpath -sm -- "$path"
    done
done
