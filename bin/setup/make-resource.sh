# RESOURCE [PEERS]: makes its meta data anew. Room for two peers avoids the fault in agents/drbd/activityLog.ts also for a promotion by
# hand. With an empty PEERS, the file of the resource decides.
peers=${2-2}
grep -qs '^version: 9' /proc/drbd || peers=
drbdadm create-md --force ${peers:+"--max-peers=$peers"} "$1" </dev/null
