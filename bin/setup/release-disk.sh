# RESOURCE PORT
. ./lib-release.sh
. ./lib-connected.sh
release "$1"
until_connected 10 "$1" "$2"
