# Prints what the settings of Nagios name, as KEY PATH. The keys are fields of `Survey`.
values() { cat /etc/nagios4/nagios.cfg /etc/nagios/nagios.cfg 2>/dev/null | sed -nE "s/^($1)=(\\/[^ ]*).*/\\2/p"; }
as() { sort -u | sed "s/^/$1 /"; }

values state_retention_file | tail -n 1 | xargs -r dirname | xargs -r realpath -m | as served
values 'cfg_file|resource_file|broker_module' | as named
values cfg_dir | as trees
# shellcheck disable=SC2016
values resource_file | xargs -r sed -nE 's/^[$]USER[0-9]+[$]=(\/[^ ]*)$/\1/p' | as trees
values 'log_file|log_archive_path|[a-z]*_perfdata_file|temp_path|check_result_path|status_file|command_file' | as folders
# The running core has written its commands there. Their other arguments may be data, which change all the time.
values object_cache_file | tail -n 1 | xargs -r sed -n 's/^[[:space:]]*command_line//p' | tr -s " \t\"'|;&" '\n' | grep '^/' | while read -r path; do
  case $path in *.pl | *.py | *.sh | *.php) ;; *) [ -x "$path" ] || continue ;; esac
  [ ! -f "$path" ] || echo "$path"
done | as named
