# COMMAND: lets the kernel run that handler of DRBD, as after the loss of a peer. DRBD does so for a scratch resource, so no data wait
# meanwhile. All of it lies in /run, so a boot leaves nothing. Prints `said LINE` for the words of the handler, `helper PROGRAM` for
# what the kernel calls, and `selinux yes` if that is enforced. Fails if the resource cannot be made.
name=tandem-trial
# With SELinux, a handler may write here.
scratch=/run/drbd/$name
drbd() { drbdadm -c $scratch/drbd.conf "$@" $name; }
remove_scratch() {
  [ ! -e $scratch/drbd.conf ] || drbd down >/dev/null 2>&1 || drbdsetup down $name || return
  for loop in $(losetup --noheadings --output NAME --associated $scratch/disk); do losetup --detach "$loop"; done
  rm -rf $scratch
}

helper=$(cat /sys/module/drbd/parameters/usermode_helper)
echo "helper $helper"
[ "$(getenforce 2>/dev/null)" != Enforcing ] || echo selinux yes
remove_scratch
minor=200
while [ -e /sys/block/drbd$minor ] || [ -e /var/lib/drbd/drbd-minor-$minor.lkbd ]; do minor=$((minor + 1)); done
trap 'remove_scratch; rm -f "/var/lib/drbd/drbd-minor-$minor.lkbd"' EXIT
trap 'exit 1' HUP TERM PIPE
umask 077
mkdir -p $scratch
! selinuxenabled 2>/dev/null || restorecon -R /run/drbd
truncate -s 4M $scratch/disk
[ -e /dev/loop-control ] || modprobe loop
loop=$(losetup --find --show $scratch/disk)

# The kernel would repeat the call after any other exit code.
printf '%s\n' "$1 >$scratch/said 2>&1" 'exit 7' >$scratch/handler
fencing='fencing resource-and-stonith;'
if grep -q '^version: 8' /proc/drbd; then of_disk=$fencing of_net='' id=''; else of_disk='' of_net=$fencing id=node-id; fi
host() { echo "on $1 { ${id:+$id $2;} device minor $minor; disk \"$loop\"; meta-disk internal; address 127.0.0.1:$2; }"; }
cat >$scratch/drbd.conf <<END
global { usage-count no; }
resource $name {
  disk { $of_disk }
  net { $of_net cram-hmac-alg sha256; shared-secret "$(cat /proc/sys/kernel/random/uuid)"; }
  handlers { fence-peer "/bin/sh $scratch/handler"; }
  $(host "$(uname -n)" 1)
  $(host $name 2)
}
END
must() { words=$(drbd "$@" 2>&1 </dev/null) || { echo "$words" >&2; exit 1; }; }
must create-md --force
# A consistent copy that has not met its peer becomes primary only if the handler allows it.
must -- --force 10:0:0:0:1:1 set-gi
must up
drbd primary >/dev/null 2>&1 || :
[ ! -e $scratch/said ] || sed 's/^/said /' $scratch/said
