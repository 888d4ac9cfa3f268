#!/usr/bin/env bash
# nbdcopy 1.14.2 (Debian 12, libnbd-bin 1.14.2-1), qemu-nbd 7.2
#
# Guess:  nbdcopy finds blocks of zeros by default, and with --destination-is-zero it skips them. So a thin image stays thin.
# Real:   only if the source is a file. From a pipe it writes every byte, whatever the options are, and prints no warning.
#         qemu-nbd can detect the zeros instead, with --discard=unmap --detect-zeroes=unmap.
# Consequence: a thin disk that is restored from a backup tool's stream takes its whole size, and can fill the storage.
#
# Seen:
#   from a file: thin
#   from a pipe: full
#   from a pipe, with detection by qemu-nbd: thin
set -euo pipefail
expected=$(sed -n '/^# Seen:/,/^set/s/^#   //p' "$0")
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T"
apt-get -qq download libnbd-bin=1.14.2-1 libnbd0=1.14.2-1 libxml2 libicu72 qemu-utils libaio1 liburing2 libfuse3-3 libnuma1 \
  libglib2.0-0 >log 2>&1 || { cat log; exit 2; }
for f in *.deb; do dpkg -x "$f" x; done
export PATH=$T/x/usr/bin:$PATH LD_LIBRARY_PATH=$T/x/usr/lib/x86_64-linux-gnu:$T/x/lib/x86_64-linux-gnu
head -c 1M /dev/urandom >disk.raw
head -c 99M /dev/zero >>disk.raw
try() {
  local title=$1 source=$2
  shift 2
  qemu-img create -q -f qcow2 copy 100M
  nbdcopy --sparse=65536 --destination-is-zero -- "$source" [ qemu-nbd "$@" -f qcow2 copy ] < <(cat disk.raw) || exit 2
  qemu-img compare -q disk.raw copy || exit 2
  if [ "$(stat --format=%s copy)" -lt 10000000 ]; then echo "$title: thin"; else echo "$title: full"; fi
}
seen=$(try "from a file" disk.raw; try "from a pipe" -; try "from a pipe, with detection by qemu-nbd" - --discard=unmap --detect-zeroes=unmap)
echo "$seen"
[ "$seen" = "$expected" ]
