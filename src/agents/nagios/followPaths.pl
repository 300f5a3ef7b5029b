# Prints where each path leads. Unlike realpath, it also follows a link to a missing file.
for my $path (@ARGV) {
  my ($done, @rest) = ('', split m{/}, $path);
  for (my $links = 0; @rest and $links < 40;) {
    my $name = shift @rest;
    if ($name eq '..') { $done =~ s{/[^/]*$}{} }
    elsif ($name eq '' or $name eq '.') { next }
    elsif (defined(my $target = readlink "$done/$name")) { $links++; $done = '' if $target =~ m{^/}; unshift @rest, split m{/}, $target }
    else { $done .= "/$name" }
  }
  print "leads $done\n";
}
