# RESOURCE. Room for two peers avoids the fault in agents/drbd/activityLog.ts also for a promotion by hand.
peers=
! grep -qs '^version: 9' /proc/drbd || peers=--max-peers=2
drbdadm create-md --force $peers "$1" </dev/null
drbdadm up "$1"
