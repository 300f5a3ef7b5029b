# For the programs that read the main configuration file. `main_settings(PATH)` returns its settings in the order in which
# Naemon reads them, with those of `include_file` and `include_dir` in their places. Each is [NAME, VALUE, FOLDER, FILE]; a relative
# path begins at FOLDER, and `absolute(SETTING, PATH)` completes it.
#
# `open_as_owner(PATH)` opens a regular file. If an account can change it, the program first becomes that account, for good.
use strict;
BEGIN { unshift @INC, $ENV{TANDEM_MODULES} } use Account;
our @files_read;
sub open_as_owner { Account::become_owner_of($_[0]); stat $_[0] or return; -f _ or ($! = 22, return); open my $file, '<', $_[0] or return; $file }
sub absolute { my $path = $_[1] // $_[0][1]; $path =~ m{^/} ? $path : "$_[0][2]/$path" }
sub main_settings {
  my ($folder, @found, %is_read, $read) = $_[0] =~ m{^(.*)/};
  $read = sub {
    my ($path) = @_;
    my $file = open_as_owner($path) or return;
    return if $is_read{join ' ', (stat $file)[0, 1]}++;
    push @files_read, $path;
    my $text = do { local $/; <$file> } // '';
    for (split /\n/, $text =~ s/(?<!\\)\\\r?\n[ \t]*//gr) {
      my ($name, $value) = /^\s*+(\w++)\s*+=\s*+(.*\S|)/ or next;
      my $setting = [$name, $value, $folder, $path];
      my $target = absolute($setting);
      if ($name eq 'config_rel_path') { $folder = $target }
      elsif ($name eq 'include_file') { $read->($target) }
      elsif ($name ne 'include_dir') { push @found, $setting }
      elsif (Account::become_owner_of($target), opendir my $dir, $target) { $read->("$target/$_") for grep { /^[^.].*\.cfg$/ } readdir $dir }
    }
  };
  $read->($_[0]);
  @found;
}
