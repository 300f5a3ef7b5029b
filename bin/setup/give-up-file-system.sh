# RESOURCE
. ./end-copy.sh
. ./lib-release.sh
release "$1"
