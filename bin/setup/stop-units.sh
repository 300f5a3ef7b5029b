# UNIT... systemctl does not wait for the parts of a unit, such as the clusters of PostgreSQL, unless they are named too.
# A unit that comes with the settings is not there yet.
for unit; do shift; [ "$(systemctl show --value -p LoadState -- "$unit")" = not-found ] || set -- "$@" "$unit"; done
[ $# -gt 0 ] || exit 0
parts=$(systemctl show --value -p ConsistsOf -- "$@" 2>/dev/null) || :
systemctl -q disable --now -- "$@"
for part in $parts; do systemctl -q stop -- "$part"; done
sync
