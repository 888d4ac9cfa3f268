#!/usr/bin/env bash
# restic 0.14.0 (Debian 12, restic 0.14.0-1+b5)
#
# Guess:  a restore from a repository that has lost data names every file that it could not restore.
# Real:   of a file with several hard links it names only the first. The others get the right size and wrong contents.
# Consequence: after the files in its messages are deleted, damaged ones remain, and seem sound.
#
# Seen:
#   named: /files/first
#   second: 20971520 bytes, wrong
set -euo pipefail
expected=$(sed -n '/^# Seen:/,/^set/s/^#   //p' "$0")
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T"
apt-get -qq download restic=0.14.0-1+b5 >log 2>&1 || { cat log; exit 2; }
dpkg -x restic*.deb x
export PATH=$T/x/usr/bin:$PATH RESTIC_REPOSITORY=$T/repository RESTIC_PASSWORD=example RESTIC_CACHE_DIR=$T/cache
mkdir files
head -c 20M /dev/urandom >files/first
ln files/first files/second
{ restic init && restic backup files; } >log 2>&1 || { cat log; exit 2; }
dd if=/dev/zero of="$(ls -S repository/data/*/* | sed -n 1p)" bs=512 seek=1 count=1 conv=notrunc status=none
restic restore latest --target out >log 2>&1 || :
seen=$(
  sed -n 's/^ignoring error for \([^:]*\):.*/named: \1/p' log | sort -u
  echo "second: $(stat -c %s out/files/second) bytes, $(cmp -s {out/,}files/second && echo right || echo wrong)"
)
echo "$seen"
[ "$seen" = "$expected" ]
