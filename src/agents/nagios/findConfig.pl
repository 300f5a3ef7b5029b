# Prints the first of the paths that exists.
for (@ARGV) { if (-e $_) { print "found $_\n"; exit } }
print "none\n";
