#!/usr/bin/perl
# Records what happens in the testbed. It is one process with sockets in all network namespaces. It does not use any code of
# Tandem, and needs only perl-base.
#
#   observer.pl CLIENT-NETNS SWITCH-NETNS HEARTBEAT-PORT NAME,NETNS,MAC,SWITCH-PORT... [NAME@ADDRESS...]
#
# NAME@ADDRESS is a simulated node: it has no host, and is recognized by the source address of its heartbeats.
# Prints one line for each event. Times are in ms of CLOCK_MONOTONIC:
#   R <t> <host> <seq> <sent> <n> the host answered a probe of the client (UDP) to the service address with index n, from 0
#   A <t> <host> add|del <ip>     an address was added to the host or removed from it (rtnetlink)
#   W <t> <host> <n>              the host answered the ARP request with number n for the service address
#   G <t> <host> <ip>             the client received a gratuitous ARP frame from the host
#   H <t> <from> <to> <bytes>     a heartbeat of `from` left the switch in the direction of `to`; length of the UDP payload
# Commands on standard input: "probe <every-ms> <ip>[,<ip>...]" sends probes to all these addresses and ARP requests for the first
# one; 0 ms stops them. The observer ends at the end of standard input.
use strict;
use warnings;
use Cwd ();
use Socket;

require(Cwd::abs_path(__FILE__) =~ s{[^/]+$}{monotonic.pl}r);
our $SETNS;

my ($AF_NETLINK, $AF_PACKET, $CLONE_NEWNET, $MSG_DONTWAIT) = (16, 17, 0x40000000, 0x40);
my ($ECHO_PORT, $ARP_REQUEST_MS, $OUTPUT_MS) = (7007, 20, 5);
my ($ETH_P_ALL, $ETH_P_ARP, $SIOCGIFINDEX, $SO_ATTACH_FILTER, $OUTGOING) = (3, 0x0806, 0x8933, 26, 4);
my $SO_RCVBUFFORCE = 33;
my $ARP_SENDER = pack 'H12', '02000a4dffff';    # a separate MAC address: the answers must not change the ARP cache of the client

sub enter {
    my ($netns) = @_;
    open my $file, '<', $netns or die "observer: $netns: $!\n";
    syscall($SETNS, fileno $file, $CLONE_NEWNET) == 0 or die "observer: setns $netns: $!\n";
}

# Collects events and writes them together. One write per event would wake the bench too often, on processors that the hosts need.
my ($output, $output_since) = ('', 0);
sub report {
    $output_since = now() if $output eq '';
    $output .= join(' ', $_[0], sprintf('%.3f', $_[1]), @_[2 .. $#_]) . "\n";
}
sub flush_output { syswrite STDOUT, $output; $output = '' }

my %on;    # file descriptor -> [socket, function to call when it is readable]
sub watch { my ($socket, $do) = @_; $on{ fileno $socket } = [$socket, $do] }

sub udp_socket {
    socket my $socket, AF_INET, SOCK_DGRAM, 0 or die "observer: socket: $!\n";
    return $socket;
}

sub packet_socket {
    my ($device, $protocol, $filter) = @_;
    socket my $socket, $AF_PACKET, SOCK_RAW, 0 or die "observer: packet socket: $!\n";
    my $request = pack 'a16 i x20', $device, 0;
    ioctl $socket, $SIOCGIFINDEX, $request or die "observer: $device: $!\n";
    setsockopt $socket, SOL_SOCKET, $SO_ATTACH_FILTER, $filter or die "observer: filter: $!\n" if $filter;
    bind $socket, pack('S n i S C C a8', $AF_PACKET, $protocol, (unpack 'x16 i', $request), 0, 0, 0, '')
        or die "observer: bind to $device: $!\n";
    return $socket;
}

# Answers each probe with the name of the host. It is no process of the host, so it still answers after a simulated power loss.
sub echo {
    my ($name) = @_;
    my $socket = udp_socket();
    bind $socket, sockaddr_in($ECHO_PORT, INADDR_ANY) or die "observer: echo: $!\n";
    watch $socket, sub {
        while (defined(my $from = recv $socket, my $data, 64, $MSG_DONTWAIT)) { send $socket, "$data $name", $MSG_DONTWAIT, $from }
    };
}

sub watch_addresses {
    my ($name) = @_;
    socket my $socket, $AF_NETLINK, SOCK_RAW, 0 or die "observer: netlink: $!\n";
    enlarge_buffer($socket);
    bind $socket, pack('S S L L', $AF_NETLINK, 0, 0, 0x10) or die "observer: netlink: $!\n";    # RTMGRP_IPV4_IFADDR
    watch $socket, sub {
        my $at = now();
        while (defined recv $socket, my $data, 65536, $MSG_DONTWAIT) { report_addresses($name, $at, $data) }
    };
}

sub report_addresses {
    my ($name, $at, $data) = @_;
    while (length $data >= 24) {
        my ($size, $type) = unpack 'L S', $data;
        my $attributes = substr $data, 24, $size - 24;
        while (length $attributes >= 8) {
            my ($length, $kind) = unpack 'S S', $attributes;
            if ($kind == 2 and $type == 20 || $type == 21) {    # IFA_LOCAL of RTM_NEWADDR, RTM_DELADDR
                report 'A', $at, $name, $type == 20 ? 'add' : 'del', inet_ntoa(substr $attributes, 4, 4);
            }
            $attributes = substr $attributes, min(($length + 3) & ~3, length $attributes);
        }
        $data = substr $data, min(($size + 3) & ~3, length $data);
    }
}

# Enlarges the receive buffer, because a thousand addresses may change at once. This is not allowed in a user namespace.
sub enlarge_buffer { setsockopt $_[0], SOL_SOCKET, $SO_RCVBUFFORCE, pack 'i', 32 << 20 }

sub min { return $_[0] < $_[1] ? $_[0] : $_[1] }

# A classic BPF program that selects outgoing IPv4 frames with UDP datagrams to this port.
sub heartbeat_filter {
    my ($port) = @_;
    our $program = join '', map { pack 'S C C L', @$_ } (
        [0x30, 0, 0, 0xfffff004], [0x15, 0, 8, $OUTGOING],
        [0x28, 0, 0, 12], [0x15, 0, 6, 0x0800],
        [0x30, 0, 0, 23], [0x15, 0, 4, 17],
        [0xb1, 0, 0, 14], [0x48, 0, 0, 16], [0x15, 0, 1, $port],
        [0x06, 0, 0, 64], [0x06, 0, 0, 0],
    );
    return pack 'S x![P] P', length($program) / 8, $program;
}

my ($client, $switch, $heartbeat_port, @hosts) = grep { !/@/ } @ARGV;
my %node_of_address = map { /(.*)@(.*)/ ? (inet_aton($2) => $1) : () } @ARGV;
my %host_of_mac;
for (@hosts) {
    my ($name, $netns, $mac) = split /,/;
    $host_of_mac{ pack 'H12', $mac =~ tr/://dr } = $name;
    enter $netns;
    echo $name;
    watch_addresses $name;
}

enter $switch;
for (@hosts) {
    my ($to, $port) = (split /,/)[0, 3];
    my $tap = packet_socket $port, $ETH_P_ALL, heartbeat_filter($heartbeat_port);
    watch $tap, sub {
        my $at = now();
        while (defined recv $tap, my $frame, 64, $MSG_DONTWAIT) {
            my $from = $node_of_address{ substr $frame, 26, 4 } || $host_of_mac{ substr $frame, 6, 6 };
            report 'H', $at, $from, $to, unpack('x38 n', $frame) - 8 if $from;
        }
    };
}

enter $client;
my ($every, @addresses, $address, $sequence, $probe_at, $arp_number, $arp_at, $input);
($every, $sequence, $probe_at, $arp_number, $arp_at, $input) = (0, 0, 0, 0, 0, '');
my $probe = udp_socket();
setsockopt $probe, SOL_SOCKET, SO_SNDBUF, 1 << 20;    # the kernel keeps probes here while no host answers its ARP requests
watch $probe, sub {
    my $at = now();
    while (defined recv $probe, my $data, 64, $MSG_DONTWAIT) {
        my ($number, $sent, $index, $name) = split / /, $data;
        report 'R', $at, $name, $number, $sent, $index;
    }
};
my $arp = packet_socket 'eth0', $ETH_P_ARP, undef;
enlarge_buffer($arp);
watch $arp, sub {
    my $at = now();
    while (defined recv $arp, my $frame, 64, $MSG_DONTWAIT) {
        next if length $frame < 42;
        my ($operation, $sender, $sender_ip, $to, $target_ip) = unpack 'x20 n a6 a4 a6 a4', $frame;
        my $name = $host_of_mac{$sender} or next;
        if ($to eq $ARP_SENDER) { report 'W', $at, $name, $arp_number if $operation == 2 }
        elsif ($sender_ip eq $target_ip) { report 'G', $at, $name, inet_ntoa($sender_ip) }
    }
};
watch \*STDIN, sub {
    sysread STDIN, $input, 4096, length $input or exit 0;
    while ($input =~ s/^(\S+) ?(\S*) ?(\S*)\n//) {
        my ($ms, $list) = ($2, $3);
        ($every, @addresses) = ($ms, split /,/, $list);
        $address = $addresses[0];
        $probe_at = $arp_at = now();
    }
};

lock_memory();    # a wait for the disk would leave a hole in the records
syswrite STDOUT, "ready\n";
my ($all, $busy_rounds) = ('', 0);
vec($all, $_, 1) = 1 for keys %on;
while (1) {
    # After nine events without a pause, wait 1 ms before each look at the sockets. Times are then up to 1 ms late.
    select undef, undef, undef, 0.001 if $busy_rounds > 8;
    my $since = now();
    my $wait = $every ? min($probe_at, $arp_at) - $since : undef;
    $wait = min($wait // $OUTPUT_MS, $output_since + $OUTPUT_MS - $since) if $output ne '';
    $wait = $wait < 0 ? 0 : $wait / 1000 if defined $wait;
    my $ready = select my $readable = $all, undef, undef, $wait;
    $busy_rounds = $ready > 0 && now() - $since < 0.2 ? $busy_rounds + 1 : 0;
    for my $number ($ready > 0 ? keys %on : ()) { $on{$number}[1]->() if vec $readable, $number, 1 }
    flush_output() if $output ne '' and now() - $output_since >= $OUTPUT_MS;
    next unless $every;
    if (now() >= $probe_at) {
        $sequence++;
        for my $index (0 .. $#addresses) {
            my $question = sprintf '%d %.3f %d', $sequence, now(), $index;
            send $probe, $question, $MSG_DONTWAIT, sockaddr_in($ECHO_PORT, inet_aton($addresses[$index]));
        }
        $probe_at = $probe_at + $every > now() ? $probe_at + $every : now() + $every;
    }
    if (now() >= $arp_at) {
        $arp_number++;
        my $question = "\xff" x 6 . $ARP_SENDER . pack('n n n C C n', $ETH_P_ARP, 1, 0x0800, 6, 4, 1)
            . $ARP_SENDER . "\0" x 10 . inet_aton($address);
        send $arp, $question, $MSG_DONTWAIT;
        $arp_at = now() + $ARP_REQUEST_MS;
    }
}
