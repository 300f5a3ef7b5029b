# Writes one file or folder to its disk. The sync of uutils would write all file systems.
flush() { perl -MIO::Handle -e 'my $file; open $file, "<", $ARGV[0] and $file->sync or exit 1' "$1" 2>/dev/null || sync "$1"; }
