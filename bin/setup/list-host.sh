# Prints what this host has, as KEY VALUE: `file SUM PATH` for each file in /etc, with the sum 0 if it is as its package has made it;
# `other PATH` for what lies in the folders for own programs and sites; and `table PATH` for the crontab of an account.
{
  { dpkg-query -W -f '${Conffiles}\n' | awk '{ print $2 "  " $1 }'; cat /var/lib/ucf/hashfile; } 2>/dev/null || :
  echo
  find /etc -xdev -type f -size -1024k ! -name '*[[:cntrl:]\\]*' -user root -exec md5sum {} + 2>/dev/null || :
} | awk '$0 == "" { isOwn = 1; next } !isOwn { packaged[$0]; next } { print "file", ($0 in packaged ? 0 : $1), substr($0, 35) }'
find /opt /srv /var/www /usr/local/bin /usr/local/sbin -mindepth 1 -maxdepth 1 ! -name '.*' ! -name lost+found -printf 'other %p\n' 2>/dev/null || :
find /var/spool/cron -type f -size +0 ! -name '.*' -printf 'table %p\n' 2>/dev/null || :
