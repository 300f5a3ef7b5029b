# For files that must be gone after a boot.
work=/run/tandem-setup
# Where the new file system is mounted during the copy. A disk that is in use, at $used_disk, has a folder for that, which only root can enter.
# shellcheck disable=SC2034
if [ -z "${used_disk:-}" ]; then staging=$work/disk; else staging=$used_disk/.tandem-add; fi
