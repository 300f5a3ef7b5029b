# Prints what the settings of Apache name, as KEY PATH: `named` for a file that it reads, `folder` for one that it needs.
control=$(command -v apache2ctl || command -v httpd) || exit 0
# shellcheck disable=SC2016
"$control" -t -D DUMP_INCLUDES 2>/dev/null | sed -nE 's/^ *\([0-9*]+\) //p' | while read -r file; do
  echo "named $file"
  sed -nE 's/^[[:space:]]+//; s/"//g
    s/^(SSL\w*(File|Path)|Auth\w*File|LoadFile|LoadModule[[:space:]]+\w+)[[:space:]]+(\/[^[:space:]$]+)[[:space:]]*$/named \3/Ip
    s/^DocumentRoot[[:space:]]+(\/[^[:space:]$]+)[[:space:]]*$/folder \1/Ip
    s/^(Error|Custom|Transfer)Log[[:space:]]+(\/[^[:space:]$]+)\/.*/folder \2/Ip' "$file"
done
