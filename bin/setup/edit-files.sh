# `edit` or `undo`, ENDING PROGRAM USER FOLDER FILE...: runs sed on the files that exist, and keeps the former ones with the ending; or
# brings those back. With USER, the service of that account has named the files, and FOLDER has its usual settings.
. ./lib-trust.sh
verb=$1 ending=$2 program=$3 user=$4 usual=$5; shift 5
for file; do
  # The edit has refused such a file, so its undo has nothing to do.
  [ -z "$user" ] || file=$(reported_file "$user" "$file" "$usual") || if [ "$verb" = undo ]; then continue; else exit 1; fi
  if [ "$verb" = edit ]; then filter_file "$file" "$ending" sed -e "$program"
  elif real=$(reach_file "$file" && reached) && [ -f "$real$ending" ]; then rename "$real" "$ending" ''
  fi
done
