# DEPTH PATH...: prints the paths that the text of these files names, or that of the files in these folders, if they exist. The key is
# `root` if root alone can change that text, otherwise `service`. `own PATH` repeats each argument that is root's alone.
. ./lib-trust.sh
depth=$1; shift
for path; do (
  reach "$path" 2>/dev/null && is_there "$leaf" || exit 0
  key=service
  if roots_alone "$path" && [ -z "$(find "$leaf" -maxdepth "$depth" ! -type l \( ! -user root -o -perm -o+w -o -perm -g+w ! -gid 0 ! -gid 50 \) -print -quit)" ]; then
    key=root; say own "$path"
  fi
  # Only names of paths leave this script, and grep opens no pipe.
  find "$leaf" -maxdepth "$depth" -type f -size -256k ! -name '*~' ! -name '*.dpkg-*' ! -name '*.ucf-*' ! -name '*.before-tandem-*' -print0 | head -z -n 400 |
    xargs -0r grep -D skip -sIhvE '^[[:space:]]*(#|;|//|/?\*)' -- | grep -aoE '(^|[^[:alnum:]_./%$})*~<-])/[[:alnum:]_.+@-][[:alnum:]_./+@-]*' |
    sed -E 's,^[^/],,; s,/+$,,' | sort -u | head -n 2000 | while read -r named; do ! is_there "$named" || echo "$key $named"; done
) || :; done
