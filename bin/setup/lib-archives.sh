. ./lib-trust.sh
archives=$(mktemp -d)
trap 'rm -rf "$archives"' EXIT

# NAME PATH...: packs the Nth path, if it exists, into $archives/N.tar, without the files of that name.
pack_each() {
  left_out=$1 nth=0; shift
  for path; do
    nth=$((nth + 1))
    is_there "$path" || continue
    # An owner without a name gets one, so that no number of this host counts on another.
    find "$path" -nouser -printf '+%U unowned:65533\n' 2>/dev/null | sort -u >"$archives/users"
    find "$path" -nogroup -printf '+%G unowned:65533\n' 2>/dev/null | sort -u >"$archives/groups"
    pack "$path" --exclude="$left_out" --owner-map="$archives/users" --group-map="$archives/groups" >"$archives/$nth.tar"
  done
}

# NAME PATH...: calls `look PATH ./NAME` in a folder that has a copy of the path, which no account can change meanwhile.
look_at_each() {
  pack_each "$@"; shift
  nth=0
  for path; do
    nth=$((nth + 1))
    [ -e "$archives/$nth.tar" ] || continue
    mkdir "$archives/$nth"
    (cd "$archives/$nth" && tar -xpf "../$nth.tar" --warning=no-timestamp && look "$path" "./${path##*/}")
  done
}

# PATH: gives the names in its input, which begin with ./, the folder of that path.
in_folder_of() { folder=${1%/*} awk '{ at = index($0, "  ./") } at { print substr($0, 1, at + 1) ENVIRON["folder"] substr($0, at + 3) }'; }
