#!/bin/bash
# Runs a command in a copy of this tree, on the user space of another Debian release. Needs root and mmdebstrap.
#   scripts/on-debian.sh trixie node scripts/test.ts storage machines
# The root file system is kept for the next run. Delete its directory to start from a fresh one.
set -euo pipefail
[[ $# -ge 2 && $1 =~ ^[a-z]+$ ]] || { echo "usage: $0 CODENAME COMMAND..." >&2; exit 2; }
codename=$1
shift
cd "$(dirname "$0")/.."
root=${MUSTER_LAB_CACHE:-/var/cache/muster-lab}/debian-$codename

if [ ! -d "$root" ]; then
  echo "Creating $root ..." >&2
  rm -rf --one-file-system "$root.new"
  mkdir -p "$root.new"
  unshare --mount --pid --fork --kill-child mmdebstrap --quiet --mode=root --format=directory --variant=important \
    --skip=cleanup/apt/lists --dpkgopt=force-unsafe-io --include=bc,gcc,git,libc6-dev,make,xz-utils "$codename" "$root.new"
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root.new/usr/sbin/policy-rc.d"
  mv "$root.new" "$root"
fi
cp --remove-destination /etc/hosts /etc/resolv.conf "$root/etc/"

# Not in /srv or /tmp, which lab hosts mount over.
tree=$(mktemp -d "$root/usr/src/muster.XXXXXX")
trap 'rm -rf --one-file-system "$tree"' EXIT
# The build needs the history, for the core of the previous release.
git clone --quiet --no-checkout . "$tree"
git ls-files -z --cached --others --exclude-standard | tar --null --ignore-failed-read -cT - | tar -xC "$tree"
cp -a node_modules "$tree/"
chmod 755 "$tree"

# Labs enter mount namespaces, which would leave a chroot. So the root is really replaced.
unshare --mount bash -ec '
  root=$1 tree=${2#"$1"}
  shift 2
  mount --bind "$root" "$root"
  for directory in /proc /sys /dev; do mount --rbind "$directory" "$root$directory"; done
  mount -t tmpfs -o mode=0755 run "$root/run"
  cd "$root"
  pivot_root . .
  umount --lazy .
  cd "$tree"
  exec env -i HOME=/root LANG=C.UTF-8 PATH="$tree/node_modules/.bin:/usr/sbin:/usr/bin" "$@"' - "$root" "$tree" "$@"
