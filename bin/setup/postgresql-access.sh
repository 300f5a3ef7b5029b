# `add` or `remove`, and the file pg_hba.conf: lets the test client in, or takes that back. The file may be on the other node now.
. ./lib-postgresql.sh
verb=$1 file=$2; shift 2
[ -f "$file" ] || exit 0
sed -i --follow-symlinks '/^host tandem_drill tandem_drill /d' "$file"
[ "$verb" = remove ] || sed -i --follow-symlinks '1i host tandem_drill tandem_drill all md5 # during the test move of tandem setup' "$file"
for pid in $(servers "$@"); do kill -HUP "$pid"; done
