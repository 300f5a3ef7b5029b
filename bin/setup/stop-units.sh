# UNIT... systemctl does not wait for the parts of a unit, such as the clusters of PostgreSQL, unless they are named too.
parts=$(systemctl show --value -p ConsistsOf -- "$@" 2>/dev/null) || :
systemctl -q disable --now -- "$@"
for part in $parts; do systemctl -q stop -- "$part"; done
sync
