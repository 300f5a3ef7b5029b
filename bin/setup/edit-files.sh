# ENDING PROGRAM FILE...: runs sed on the files that exist. The former file gets its name only when it is whole.
. ./lib-flush.sh
ending=$1 program=$2; shift 2
for file; do
  [ -f "$file" ] || continue
  cp -p "$file" "$file$ending.new"; flush "$file$ending.new"; mv "$file$ending.new" "$file$ending"; flush "${file%/*}"
  sed -i --follow-symlinks -e "$program" "$file"
  flush "$file"
done
