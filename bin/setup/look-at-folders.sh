# DEPTH LEFT-OUT FOLDER...: prints what lies in each folder, without the paths in the lines of LEFT-OUT. The fields are separated by tabs:
#   size FOLDER FILES BYTES PAGES     PAGES: the files but the first page that a web server brings
#   owner FOLDER UID                  the account owns something there
#   writer FOLDER UID                 and may write to it
#   shared FOLDER GID                 the group may write to something; GID is `*` for all
. ./lib-trust.sh
depth=$1 left_out=$2; shift 2
for folder; do (
  enter "$folder" 2>/dev/null || exit 0
  set -- -name lost+found
  while IFS= read -r path; do
    case $path in "$folder"/*) set -- "$@" -o -path ".${path#"$folder"}" ;; esac
  done <<END
$left_out
END
  find . -xdev -maxdepth "$depth" -ignore_readdir_race \( "$@" \) -prune -o ! -type l -printf '%M %U %G %s ' \
    \( -path ./index.html -printf 'first' -o -path ./index.nginx-debian.html -printf 'first' -o -true \) -printf '\n' |
    folder=$folder awk -v OFS='\t' '
      function tell(key, value) { if (!seen[key, value]++) print key, ENVIRON["folder"], value }
      /^-/ { bytes += $4; if ($5 == "") pages++ }
      $2 != 0 { tell("owner", $2); if (substr($1, 3, 1) == "w") tell("writer", $2) }
      $3 != 0 && substr($1, 6, 1) == "w" { tell("shared", $3) }
      substr($1, 9, 1) == "w" { tell("shared", "*") }
      END { print "size", ENVIRON["folder"], NR, sprintf("%.0f", bytes), pages + 0 }'
) || :; done
