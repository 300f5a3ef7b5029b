# `add` or `remove`, USER FILE FOLDER UNIT...: lets the test client into that pg_hba.conf, or takes that back. The file may be on the
# other node now. FOLDER has the usual settings.
. ./lib-postgresql.sh
verb=$1
[ -e "$3" ] || exit 0
file=$(reported_file "$2" "$3" "$4"); shift 4
rules() {
  [ "$verb" = remove ] || for host in ${hosts?}; do
    case $host in *:*) bits=128 ;; *) bits=32 ;; esac
    echo "host tandem_drill tandem_drill $host/$bits md5 # during the test move of tandem setup"
  done
  sed '/^host tandem_drill tandem_drill /d'
}
filter_file "$file" '' rules
for pid in $(servers "$@"); do kill -HUP "$pid"; done
