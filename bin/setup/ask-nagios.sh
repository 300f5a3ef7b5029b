# Prints what the settings of Nagios name, as KEY PATH. The keys are fields of `Survey`.
. ./lib-trust.sh
main=/etc/nagios4/nagios.cfg
[ -e $main ] || main=/etc/nagios/nagios.cfg
reader=nagios
! roots_alone $main || reader=root
settings=$(read_as $reader $main) || :

values() { printf '%s\n' "$settings" | sed -nE "s/^($1)=(\\/[^ ]*).*/\\2/p"; }
# KEY BY. BY is the account that can have written these paths, or root.
as() { if [ "$2" = root ]; then sort -u | sed "s/^/$1 /p; s/^$1 /ofRoot /"; else sort -u | sed "s/^/$1 /"; fi; }

values state_retention_file | tail -n 1 | xargs -rd '\n' dirname | xargs -rd '\n' realpath -m | as served nagios
values 'cfg_file|resource_file|broker_module' | as named $reader
values cfg_dir | as trees $reader
values resource_file | while read -r file; do
  by=$reader
  roots_alone "$file" || by=nagios
  # shellcheck disable=SC2016
  read_as $by "$file" 2>/dev/null | sed -nE 's/^[$]USER[0-9]+[$]=(\/[^ ]*)$/\1/p' | as trees $by
done
values 'log_file|log_archive_path|[a-z]*_perfdata_file|temp_path|check_result_path|status_file|command_file' | as folders $reader
# The running core has written its commands there. Their other arguments may be data, which change all the time.
read_as nagios "$(values object_cache_file | tail -n 1)" 2>/dev/null | sed -n 's/^[[:space:]]*command_line//p' | tr -s " \t\"'|;&" '\n' | grep -a '^/' |
  while read -r path; do
    case $path in *.pl | *.py | *.sh | *.php) ;; *) [ -x "$path" ] || continue ;; esac
    [ ! -f "$path" ] || printf '%s\n' "$path"
  done | as named nagios
