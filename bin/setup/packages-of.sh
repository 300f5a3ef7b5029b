# Takes paths as input, and prints `package PATH NAME` for each package that has one of them. The fields are separated by tabs.
tab=$(printf '\t')
if [ -d /var/lib/dpkg/info ] && { [ -e /usr/bin/apt-get ] || [ ! -e /usr/bin/dnf ]; }; then
  # dpkg -S needs long for each path. An old package lists /bin for /usr/bin.
  # shellcheck disable=SC2062
  sed -E 'p; s,^/usr(/s?bin/|/lib),\1,' | grep -sHxF -f - -- /var/lib/dpkg/info/*.list |
    sed -E "s,^.*/info/([^:/]+)(:[^:/]+)?\\.list:(.*),package$tab\\3$tab\\1,; s,$tab(/s?bin/|/lib),$tab/usr\\1," || :
elif command -v rpm >/dev/null; then
  paths=$(cat)
  rpm -qa --qf '[package\t%{FILENAMES}\t%{=NAME}\n]' |
    { printf '%s\n\n' "$paths"; cat; } | awk -F '\t' '$0 == "" { isListed = 1 } !isListed { wanted[$0] } isListed && $2 in wanted'
fi
