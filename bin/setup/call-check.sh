# Written by "tandem setup", for the key check in agents.ini. The check itself is in the package, so that an upgrade renews it.
if cd /usr/lib/tandem/bin/setup 2>/dev/null && [ -f "${check:?}.sh" ]; then
  # shellcheck disable=SC1090
  . "./$check.sh"
else
  echo "tandem-error: the service is not checked, because /usr/lib/tandem/bin/setup/$check.sh is missing; install Tandem again"
fi
