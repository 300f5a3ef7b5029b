#!/bin/sh
# The resource script `service::START::STOP`: a server that answers each UDP datagram with the name of its host.
# Its start takes START seconds, and its stop STOP seconds. While the file /run/broken exists, its start fails.
pid=$(cat /run/service.pid 2>/dev/null)
runs() { [ -n "$pid" ] && kill -0 "$pid" 2>/dev/null; }

case $3 in
start)
  runs && exit 0
  sleep "$1"
  [ -e /run/broken ] && { echo "the service is broken" >&2; exit 1; }
  setsid perl -MSocket -e '
    socket my $s, AF_INET, SOCK_DGRAM, 0 or die; bind $s, sockaddr_in(7008, INADDR_ANY) or die;
    while (1) { my $from = recv $s, my $data, 64, 0; send $s, $ARGV[0], 0, $from if $from }
  ' "$(uname -n)" </dev/null >/dev/null 2>&1 &
  echo $! >/run/service.pid
  ;;
stop)
  runs && kill -KILL "$pid"
  rm -f /run/service.pid
  sleep "$2"
  ;;
status)
  if runs; then echo running; else echo stopped; exit 3; fi
  ;;
esac
