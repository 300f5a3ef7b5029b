# PATH...: prints the pipes in these files and folders, and the links to one.
for path; do [ ! -e "$path" ] || find "$path" -ignore_readdir_race -xtype p 2>/dev/null || :; done | head -n 20
