# Logs in to the server of MariaDB or MySQL. Written by "tandem setup", for the key check in agents.ini.
# A server that answers with a refusal has not failed: a restart would not cure a password, a full disk or too many clients.
. ./lib-mariadb.sh
. ./lib-warnings.sh
if [ -z "$is_logged_in" ] && ! said=$(sql -e 'SELECT 1' 2>&1 </dev/null); then
  # These are the errors of a connection.
  case $said in *'ERROR 200'[236]* | *'ERROR 2013'*) echo "$said"; exit 1 ;; esac
  echo "tandem-refused: $(echo "$said" | tail -n 1)"
  exit
fi
# NAMES: prints the values of these variables, and each path of a list on its own line.
values() { printf '%s\n' "$said" | sed -nE "/^($1)\\t./ { s/^\\w+\\t(FILE:)?//; y/;/\\n/; p }"; }

look() {
  said=$(sql -e 'SHOW GLOBAL VARIABLES' 2>/dev/null </dev/null) || return
  cd -- "$(values datadir)" || return
  {
    values "${data_folders:?}|innodb_directories"
    # MariaDB notes in a file .isl where a table with DATA DIRECTORY is.
    { values "${data_files:?}|innodb_data_file_path"; with_rights_of "$account" find . -maxdepth 2 -name '*.isl' -type f -exec awk 1 {} + 2>/dev/null || :; } | sed -n 's,/[^/]*$,,p'
    find . -maxdepth 1 -type l -xtype d
  } | sort -u | while read -r path; do on_disk "$path"; done | sort -u
  values 'ssl_(cert|key|ca|crl)|file_key_management_file(name|key)|init_file' | while read -r path; do on_both "$path"; done
  listens "$(values port)" .
  with_rights_of "$account" find . -maxdepth 2 -name '*.MYD' ! -path './mysql/*' 2>/dev/null | sed -n '1 { s,^\./,,; s,\.MYD$,,; s,/,.,; p }' | while read -r name; do
    warn "the table $name has the engine MyISAM, so a crash can damage it, and lose its last rows; convert such tables with: ALTER TABLE $name ENGINE=InnoDB"
  done
  [ "$(values log_bin)" != ON ] || durable sync_binlog "$(values sync_binlog)" 1
  durable innodb_flush_log_at_trx_commit "$(values innodb_flush_log_at_trx_commit | tr 3 1)" 1
  case $(values innodb_doublewrite) in OFF | fast | DETECT_ONLY)
    warn "the service runs with innodb_doublewrite = $(values innodb_doublewrite), so a power loss can damage its tables; set it to ON" ;;
  esac
}
remarks mariadb
