# UNIT...: prints what the units name and what their processes use, as KEY PATH. Root has named:
#   unit, text     the file of a unit; a further file whose text may name paths
#   program        what a unit starts
#   argument       another path in its commands or variables, or its working folder
#   state          a folder that systemd lets it write to
# An account may have chosen:
#   runs, loads    the program of the main process, or of one of root; a library that a process has mapped
#   writes         a file that it has open for writing; `root-writes` if the process is root's
# `process UNIT UID` stands for each process.
parts=$(systemctl show --value -p ConsistsOf -- "$@" 2>/dev/null) || :
for unit in "$@" $parts; do
  systemctl show -p FragmentPath,DropInPaths,EnvironmentFiles,Environment,ExecStartPre,ExecStart,ExecStartPost,WorkingDirectory,StateDirectory,ConfigurationDirectory,ReadWritePaths \
    -- "$unit" 2>/dev/null | awk '
    function each(key, text, prefix, words, at) { for (at = split(text, words, /[ =,;"]+/); at > 0; at--) {
      sub(/^[-!+]+/, "", words[at]); if (words[at] != "" && (prefix words[at]) ~ /^\/./) print key, prefix words[at] } }
    { key = value = $0; sub(/=.*/, "", key); sub(/^[^=]*=/, "", value) }
    key == "FragmentPath" { each("unit", value) }
    key == "DropInPaths" || key == "EnvironmentFiles" { each("text", value) }
    key == "ExecStart" { path = value; sub(/ ;.*/, "", path); each("program", path) }
    key ~ /^Exec/ || key == "Environment" || key == "WorkingDirectory" { each("argument", value) }
    key == "ConfigurationDirectory" { each("argument", value, "/etc/") }
    key == "StateDirectory" { each("state", value, "/var/lib/") }
    key == "ReadWritePaths" { each("argument", value) }'
  group=$(systemctl show --value -p ControlGroup -- "$unit" 2>/dev/null) || :
  [ -n "$group" ] || continue
  main=$(systemctl show --value -p MainPID -- "$unit")
  for file in $(grep -lsF -- "$group" /proc/[0-9]*/cgroup | head -n 200); do
    process=${file%/cgroup}
    # The paths of a container mean other files.
    [ "$(readlink "$process/ns/pid")" = "$(readlink /proc/self/ns/pid)" ] || continue
    uid=$(awk '$1 == "Uid:" { print $2 }' "$process/status" 2>/dev/null) || continue
    echo "process $unit $uid"
    key=writes program=''
    [ "$uid" != 0 ] || key=root-writes program=exe
    [ "$process" != "/proc/$main" ] || program=exe
    # The mode of such a link is that of the open file.
    find "$process/exe" "$process/fd" -maxdepth 1 -lname '/*' ! -lname '*[[:cntrl:]]*' ! -lname '* (deleted)' \
      \( -name "$program" -printf 'runs %l\n' -o ! -name '[12]' ! -name exe -perm -u+w -xtype f -printf "$key %l\\n" \) 2>/dev/null || :
    awk '$2 ~ /x/ && NF == 6 && $6 ~ /^\/.*\.so/ { print "loads", $6 }' "$process/maps" 2>/dev/null || :
  done
done | awk '!seen[$0]++'
