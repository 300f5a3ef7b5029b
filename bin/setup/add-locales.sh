# Takes lines of /etc/locale.gen as arguments. Without those lines, an upgrade of the package locales would remove the locales.
for line; do grep -qxF -- "$line" /etc/locale.gen || echo "$line" >>/etc/locale.gen; done
locale-gen --keep-existing >/dev/null
sync
