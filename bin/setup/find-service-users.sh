# PATTERN UNIT...: prints what starts these units, and the jobs whose text or script matches the pattern.
#   unit NAME
#   job USER DOES PLACE     DOES is `asks` if the job asks whether its node has the service; `writes` if it has a statement that even a
#                           closed MariaDB logs as a transaction; otherwise `uses`. PLACE is a timer, a file, or FILE:LINE
. ./lib-trust.sh
pattern=$1; shift
if [ $# -gt 0 ]; then
  own=$(systemctl show --value -p Names,ConsistsOf -- "$@" 2>/dev/null | tr -s ' ' '\n' | grep .) || :
  for name in $own; do
    systemctl show --value -p RequiredBy,WantedBy,BoundBy,UpheldBy,TriggeredBy -- "$name" | tr ' ' '\n'
    # systemd knows only the units that it has loaded.
    grep -rE '^(Wants|Requires|BindsTo|Upholds)=' /etc/systemd/system 2>/dev/null | grep -wF -- "$name" | cut -d: -f1 |
      sed 's,\.d/[^/]*$,,; s,.*/,,'
  done | grep -vxF -e "$own" -e '' | grep -v '\.target$' | sort -u | sed 's/^/unit /'
fi

# USER: prints its input, and the scripts that it names, as that account finds them. Those of packages know their business.
with_scripts() {
  text=$(grep -v '^[[:space:]]*#') || :
  printf '%s\n' "$text"
  printf '%s\n' "$text" | grep -oE '/[[:alnum:]_./+-]+' | grep -vE '^/(s?bin|lib|usr/(s?bin|lib|share)|dev|proc)/' | sort -u |
    while read -r file; do
      if [ -f "$file" ] && { [ "${file##*.}" = sql ] || [ "$(read_as "$1" "$file" 2>/dev/null | head -c 2)" = '#!' ]; }; then
        read_as "$1" "$file" 2>/dev/null | head -c 100000 | grep -av '^[[:space:]]*#' || :
      fi
    done
}

# USER PLACE
judge() {
  text=$(with_scripts "$1")
  printf '%s\n' "$text" | grep -qaE -- "$pattern" || return 0
  does=uses
  ! printf '%s\n' "$text" | grep -qaiE '\b((optimize|analyze|repair) +table|flush +(privileges|tables|hosts|status))' || does=writes
  ! printf '%s\n' "$text" | grep -qaE 'ip (-o )?addr(ess)? show to |tandem status .*--here' || does=asks
  say job "$1 $does $2"
}

for file in /etc/crontab /etc/cron.d/* /var/spool/cron/crontabs/* /var/spool/cron/*; do
  case ${file##*/} in *.before-tandem-* | *.dpkg-*) continue ;; esac
  [ -f "$file" ] || continue
  grep -nE '^[[:space:]]*[0-9*@]' "$file" | while IFS=: read -r number line; do
    case $file in
      /var/*) user=${file##*/} ;;
      *) user=$(printf '%s\n' "$line" | awk '{ print $1 ~ /^@/ ? $2 : $6 }') ;;
    esac
    printf '%s\n' "$line" | judge "${user:-root}" "$file:$number"
  done
done
for file in /etc/cron.hourly/* /etc/cron.daily/* /etc/cron.weekly/* /etc/cron.monthly/*; do
  [ ! -x "$file" ] || [ ! -f "$file" ] || echo "$file" | judge root "$file"
done
for timer in $(systemctl list-units --type=timer --state=active --plain --no-legend 2>/dev/null | cut -d' ' -f1); do
  unit=$(systemctl show --value -p Unit -- "$timer")
  user=$(systemctl show --value -p User -- "$unit")
  systemctl show --value -p ExecCondition,ExecStart -- "$unit" | judge "${user:-root}" "$timer"
done
