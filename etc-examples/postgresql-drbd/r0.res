# /etc/drbd.d/r0.res on both nodes, mode 600.
resource r0 {
  # A write is confirmed only when both disks have it.
  protocol C;
  device /dev/drbd0;
  disk /dev/vg0/shared;
  meta-disk internal;
  disk {
    # When DRBD loses the other node, it stops writing until the handler below allows it. DRBD 9 has this line in the section net.
    fencing resource-and-stonith;
    # While clients write, DRBD slows the copy to a returned node down to this rate. The default of 250k takes an hour per gigabyte,
    # and no fail-over is possible in that time.
    c-min-rate 20M;
  }
  handlers {
    fence-peer "/usr/bin/tandem-drbd-fence";
  }
  net {
    # Only a host with this secret may connect. Write what "openssl rand -hex 24" prints, the same on both nodes.
    cram-hmac-alg sha256;
    shared-secret YOUR SECRET;
    # For "drbdadm verify", which compares the copies.
    verify-alg crc32c;
    # Notice a dead node soon, but allow a busy one 3 s for its answer. The second number is in tenths of a second.
    ping-int 3;
    ping-timeout 30;
    # After a split brain DRBD discards no changes by itself: an administrator decides.
    after-sb-0pri discard-zero-changes;
    after-sb-1pri disconnect;
    after-sb-2pri disconnect;
  }
  on db1 { address 10.1.0.1:7789; }
  on db2 { address 10.1.0.2:7789; }
}
