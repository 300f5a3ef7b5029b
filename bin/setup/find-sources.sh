# `apt` or `dnf`, and PACKAGE...: prints the files that tell it where these packages come from, and the keys that they name.
installer=$1; shift
if [ "$installer" = dnf ]; then
  dnf -q repoquery --qf '%{repoid}\n' "$@" 2>/dev/null | sort -u |
    while read -r id; do grep -slxF -- "[$id]" /etc/yum.repos.d/*.repo || :; done | sort -u |
    while read -r source; do
      echo "$source"
      sed -nE 's,^gpgkey *= *file://(/[^ $]+)$,\1,p' -- "$source"
    done
  exit
fi
for package; do apt-cache madison "$package" | awk -F ' *[|] *' '{ split($3, words, " "); sub(/\/$/, "", words[1]); print words[1] }'; done | sort -u |
  while read -r source; do grep -slF -- "$source" /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources || :; done | sort -u |
  while read -r source; do
    echo "$source"
    grep -oiE 'signed-by[=:] *(/[^] ,]+)' -- "$source" | sed 's,^[^/]*,,' | grep . || find /etc/apt/trusted.gpg.d -type f
  done
