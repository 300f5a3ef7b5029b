# A copy between hosts keeps its owners by name. A number may be that of a stranger here, and root must not adopt what an account has
# written. So a name that this host lacks becomes an account without a login.

# `passwd` or `group`, and NAME: prints its number here.
number_of() {
  if ! getent "$1" -- "$2" >/dev/null; then
    if [ "$1" = group ]; then groupadd --system -- "$2" >&2
    else useradd --system --no-create-home --no-user-group --home-dir /nonexistent --shell /usr/sbin/nologin --comment 'owns copied files' -- "$2" >&2
    fi
  fi
  getent "$1" -- "$2" | cut -d: -f3 | grep .
}
