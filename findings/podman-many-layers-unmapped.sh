#!/usr/bin/env bash
# Podman 4.3.1 (Debian 12), Linux 5.19 or later. It uses the installed podman, crun and busybox-static, with a store in memory.
#
# Guess:  --uidmap works with any image.
# Real:   Podman maps the ids of each layer with a mount. If the paths of those mounts do not fit into one page, it gives
#         the kernel shorter ones, which are those of the unmapped layers. The container's root then owns none of its files.
# Consequence: the container does not start, and the error names a missing file in /run.
#
# Seen:
#   27 layers: starts
#   28 layers: fails
set -euo pipefail
[ "${1-}" = inside ] || exec unshare --mount --net bash "$0" inside
expected=$(sed -n '/^# Seen:/,/^set/s/^#   //p' "$0")
podman --version | grep -q ' 4\.3\.' || exit 2
# The length of the store's path decides the limit, so it is the usual one.
for directory in /var/lib /run /tmp /dev/shm; do mount -t tmpfs finding "$directory"; done
# crun refuses a machine that also has cgroup v1.
[ -e /sys/fs/cgroup/cgroup.controllers ] || mount -t cgroup2 finding /sys/fs/cgroup
cd /tmp
cp /bin/busybox . || exit 2
mkdir run
printf 'FROM scratch\nCOPY . /\n' >Containerfile
try() {
  podman build --quiet --tag image . >/dev/null || exit 2
  local outcome=fails layers
  layers=$(podman image inspect --format '{{len .RootFS.Layers}}' image)
  podman run --rm --cgroups=disabled --network=none --ulimit=nofile=1024:1024 --ulimit=nproc=1024:1024 \
    --uidmap=0:100000:65536 image /busybox true 2>/dev/null && outcome=starts
  echo "$layers layers: $outcome"
}
for number in $(seq 2 27); do echo "COPY Containerfile /$number"; done >>Containerfile
seen=$(try; printf 'FROM image\nCOPY Containerfile /28\n' >Containerfile; try)
echo "$seen"
[ "$seen" = "$expected" ]
