. ./lib-trust.sh
. ./lib-work.sh
. ./no-users.sh

# FORMAT FOLDER...: prints a sum over the files of the original folders, which does not change when they are moved aside.
sum_of() {
  format=$1; shift
  for path; do
    [ ! -d "$path$ending" ] || path=$path$ending
    (! enter "$path" || find . -ignore_readdir_race -mindepth 1 \( -type d -printf '%P\n' -o -printf "$format\\n" \))
  done | sort | cksum
}

# Each write changes the first sum. But overlayfs cannot rename a folder of a lower layer, so mv copies it. Then only the second counts.
exact='%i %C@ %s %P' kept_by_copy='%T@ %s %P'

inodes_of() { for path; do stat -c %i "$path$ending" 2>/dev/null || stat -c %i "$path" 2>/dev/null || :; done | cksum; }
