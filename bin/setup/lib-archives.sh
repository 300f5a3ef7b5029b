. ./lib-trust.sh
# A site may be larger than the memory, in which /tmp may lie.
archives=$(mktemp -d -p /var/tmp)
trap 'rm -rf "$archives"' EXIT

# LEFT-OUT PATH...: packs the Nth path, if it exists, into $archives/N.tar. LEFT-OUT has a line for each name or full path that stays out.
pack_each() {
  left_out=$1 nth=0; shift
  for path; do
    nth=$((nth + 1))
    is_there "$path" || continue
    # An owner without a name gets one, so that no number of this host counts on another.
    find "$path" -nouser -printf '+%U unowned:65533\n' 2>/dev/null | sort -u >"$archives/users"
    find "$path" -nogroup -printf '+%G unowned:65533\n' 2>/dev/null | sort -u >"$archives/groups"
    printf '%s\n' "$left_out" | folder=${path%/*} awk '!/^\// { print } index($0, ENVIRON["folder"] "/") == 1 {
      print "." substr($0, length(ENVIRON["folder"]) + 1) }' >"$archives/left-out"
    pack "$path" --no-wildcards --exclude-from="$archives/left-out" --owner-map="$archives/users" --group-map="$archives/groups" >"$archives/$nth.tar"
  done
}

# LEFT-OUT PATH...: calls `look PATH ./NAME` in a folder that has a copy of the path, which no account can change meanwhile.
look_at_each() {
  pack_each "$@"; shift
  nth=0
  for path; do
    nth=$((nth + 1))
    [ -e "$archives/$nth.tar" ] || continue
    mkdir "$archives/$nth"
    (cd "$archives/$nth" && tar -xpf "../$nth.tar" --warning=no-timestamp && look "$path" "./${path##*/}")
    rm -rf "${archives:?}/$nth" "$archives/$nth.tar"
  done
}

# PATH: gives the names in its input, which begin with ./, the folder of that path.
in_folder_of() { folder=${1%/*} awk '{ at = index($0, "  ./") } at { print substr($0, 1, at + 1) ENVIRON["folder"] substr($0, at + 3) }'; }
