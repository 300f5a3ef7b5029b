# FOLDER...: prints bytes, files, the bytes that have changed in the last hour and the largest such file; then the owners.
# awk keeps the memory small for any number of files. A file that vanishes meanwhile is no error.
. ./lib-trust.sh
for path; do (! enter "$path" || find . -ignore_readdir_race -printf '%b %n %y %U %G %T@\n'); done |
  awk -v since="$(($(date +%s) - 3600))" '
    { size = $1 * 512 / ($3 == "f" ? $2 : 1); bytes += size; if ($6 > since) { busy += size; if (size > most) most = size } uids[$4]; gids[$5] }
    END { printf "%.0f %.0f %.0f %.0f\n", bytes, NR, busy, most; for (id in uids) print "u" id; for (id in gids) print "g" id }'
