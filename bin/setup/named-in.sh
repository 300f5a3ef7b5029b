# DEPTH PATH...: prints the paths that the text of these files names, or the files and links in these folders. The key is
# `root` if root alone can change that text, otherwise `service`.
. ./lib-trust.sh
depth=$1; shift
for path; do (
  reach "$path" 2>/dev/null && is_there "$leaf" || exit 0
  key=service
  if roots_alone "$path" && [ -z "$(find "$leaf" -maxdepth "$depth" ! -type l \( ! -user root -o -perm -o+w -o -perm -g+w ! -gid 0 ! -gid 50 \) -print -quit)" ]; then
    key=root
  fi
  find "$leaf" -maxdepth "$depth" -lname '/*' ! -lname "$path/*" ! -lname '*[[:cntrl:]]*' -printf "$key %l\\n"
  # Only names of paths leave this script, and grep opens no pipe.
  find "$leaf" -maxdepth "$depth" -type f -size -256k ! -name '*~' ! -name '*.dpkg-*' ! -name '*.ucf-*' ! -name '*.before-tandem-*' -print0 | head -z -n 400 |
    xargs -0r grep -D skip -sIhvE '^[[:space:]]*(#|;|//|/?\*)' -- | grep -aoE '(^|[^[:alnum:]_./%$})*~<-])/[[:alnum:]_.+@-][[:alnum:]_./+@-]*' |
    sed -E 's,^[^/],,; s,/+$,,' | sort -u | head -n 2000 | while read -r named; do ! is_there "$named" || echo "$key $named"; done
) || :; done
