# ENDING FOLDER...
. ./lib-sums.sh
if [ "$(inodes_of "$@")" = "$(sed -n 1p $work/copied)" ]; then format=$exact line=2; else format=$kept_by_copy line=3; fi
[ "$(sum_of "$format" "$@")" = "$(sed -n ${line}p $work/copied)" ] ||
  { echo "a program has changed $* after the stop of the service; stop it, for example a job of cron" >&2; exit 1; }
