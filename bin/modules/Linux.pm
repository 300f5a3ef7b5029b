# The system calls for which perl-base has no functions. It loads no module, because that would double the memory of bin/probe.
package Linux;
use strict;

sub CLOCK_MONOTONIC () { 1 }   sub PR_SET_PDEATHSIG () { 1 }   sub SIGKILL () { 9 }     sub CLONE_NEWNS () { 0x20000 }
sub SCHED_OTHER () { 0 }       sub SCHED_RR () { 2 }           sub PROT_READ () { 1 }   sub MAP_SHARED () { 1 }

# The numbers of the calls depend on the processor, which the header of a program names.
sub POWERPC () { 21 }
my %numbers = (
  62 => [228, 151, 144, 157, 9, 267, 166, 308, 332, 294, 254, 255, 74, 306],        # x86-64
  3 => [265, 152, 156, 172, 192, 305, 52, 346, 383, 332, 292, 293, 118, 344],       # i386
  40 => [263, 152, 156, 172, 192, 332, 52, 375, 397, 360, 317, 318, 118, 373],      # ARM
  POWERPC, [246, 152, 156, 171, 90, 296, 52, 350, 383, 318, 276, 277, 118, 348],
  22 => [260, 152, 156, 172, undef, 298, 52, 339, 379, 324, 285, 286, 118, 338],    # s390x
  map { $_ => [113, 230, 119, 167, 222, 78, 39, 268, 291, 26, 27, 28, 82, 267] } 183, 243, 258,  # ARM64, RISC-V, LoongArch
);
my ($processor, $clock_gettime, $mlockall, $sched_setscheduler, $prctl, $mmap, $readlinkat, $umount2, $setns);
my ($statx, $inotify_init1, $inotify_add_watch, $inotify_rm_watch, $fsync, $syncfs);

# Must come first.
sub find_calls {
  open my $perl, '<', $^X or die "$^X: $!\n";
  sysread $perl, my $header, 20 or die "$^X: $!\n";
  $processor = unpack 'x18 S', $header;
  ($clock_gettime, $mlockall, $sched_setscheduler, $prctl, $mmap, $readlinkat, $umount2, $setns,
    $statx, $inotify_init1, $inotify_add_watch, $inotify_rm_watch, $fsync, $syncfs) =
    @{ $numbers{$processor} // die "Tandem does not know the system calls of this kind of processor\n" };
}

# Milliseconds of the monotonic clock.
sub now {
  my $time = "\0" x 16;
  syscall $clock_gettime, CLOCK_MONOTONIC, $time;
  my ($seconds, $nanoseconds) = unpack 'l!2', $time;
  return $seconds * 1000 + int $nanoseconds / 1e6;
}

# Only the present pages (MCL_CURRENT): beyond its limit, a process that locks future ones too would get no more memory.
sub lock_memory { syscall($mlockall, $processor == POWERPC ? 0x2000 : 1) == 0 }

# A real-time priority; 0: the usual one.
sub take_priority { syscall $sched_setscheduler, 0, $_[0] ? SCHED_RR : SCHED_OTHER, my $parameters = pack 'i', $_[0] }

sub die_with_parent { syscall $prctl, PR_SET_PDEATHSIG, SIGKILL }

sub map_file {
  my ($file, $offset, $length) = @_;
  $mmap // die "that is not possible on this processor\n";
  my $unit = $mmap == 192 ? 4096 : 1; # mmap2 counts pages
  return syscall($mmap, 0, $length, PROT_READ, MAP_SHARED, fileno $file, $offset / $unit | 0) != -1;
}

# The target of the link that was opened with O_PATH.
sub read_link {
  my ($no_name, $target) = ('', "\0" x 4096);
  my $length = syscall $readlinkat, fileno $_[0], $no_name, $target, length $target;
  return $length < 0 ? undef : substr $target, 0, $length;
}

sub unmount { syscall($umount2, my $path = "$_[0]", 0 + $_[1]) == 0 }

sub enter_mount_namespace { syscall($setns, fileno $_[0], CLONE_NEWNS) == 0 }

# The struct of statx(2), whose times have nanoseconds. Follows no link at the last name. -100 is AT_FDCWD.
sub file_facts {
  my $facts = "\0" x 256;
  return syscall($statx, -100, my $path = "$_[0]", 0x100, 0x7ff, $facts) == 0 ? $facts : undef;
}

# These return -1 after a failure.
sub new_inotify { syscall $inotify_init1, 0 }
sub add_watch { syscall $inotify_add_watch, fileno $_[0], my $path = "$_[1]", 0 + $_[2] }
sub remove_watch { syscall $inotify_rm_watch, fileno $_[0], 0 + $_[1] }

sub sync_file { syscall($fsync, fileno $_[0]) == 0 }
sub sync_file_system { syscall($syncfs, fileno $_[0]) == 0 }

1;
