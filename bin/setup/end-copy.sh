# `timeout` leads the process group of a script. An undo must not wait for a copy whose command has been killed.
. ./lib-work.sh
if read -r leader 2>/dev/null <$work/copy.pid && grep -qs $work "/proc/$leader/cmdline"; then kill "$leader" || :; fi
