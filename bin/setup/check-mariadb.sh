# Logs in to the server of MariaDB or MySQL. Written by "tandem setup", for the key check in agents.ini.
# A server that answers with a refusal has not failed: a restart would not cure a password, a full disk or too many clients.
. ./lib-mariadb.sh
if ! said=$(sql -e 'SELECT 1' 2>&1 </dev/null); then
  # These are the errors of a connection.
  case $said in *'ERROR 200'[236]* | *'ERROR 2013'*) echo "$said"; exit 1 ;; esac
  echo "tandem-refused: $(echo "$said" | tail -n 1)"
fi
