# For files that must be gone after a boot.
work=/run/tandem-setup
# Where the new file system is mounted during the copy.
# shellcheck disable=SC2034
staging=$work/disk
