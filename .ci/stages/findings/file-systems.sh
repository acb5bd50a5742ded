#!/usr/bin/env bash
# Whatever real ext4, XFS and btrfs leave after a power loss is possible in the disk model, and ext4 tears writes and fails as its model does.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

install_debian e2fsprogs xfsprogs btrfs-progs mount util-linux

# The mounts have their own namespace, so they end with the test even if it is killed.
mkdir "$work/mounted"
for kind in ext4 xfs btrfs; do
  truncate --size 300M "$work/$kind"
  "mkfs.$kind" -q "$work/$kind" >/dev/null
  unshare --mount mount -o loop "$work/$kind" "$work/mounted" || skip "cannot mount an image of $kind"
done

SQUALL_DISK_SEQUENCES=${SQUALL_DISK_SEQUENCES:-0..200} TMPDIR=$work unshare --mount \
  cargo test --workspace --locked --test supervisor real_file_systems -- --ignored --nocapture
