# 'FOLDER...' FOLDER...: prints the folders outside the first ones to which a link in the others leads.
inside=$1; shift
for path; do [ ! -d "$path" ] || find "$path" -ignore_readdir_race -type l -xtype d -exec realpath -qe {} + || :; done |
  awk -v inside="$inside" 'BEGIN { split(inside, folders, " ") }
    { for (at in folders) if (index($0 "/", folders[at] "/") == 1) next; if (count < 20 && !seen[$0]++) { count++; print } }'
