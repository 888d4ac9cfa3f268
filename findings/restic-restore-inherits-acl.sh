#!/usr/bin/env bash
# restic 0.14.0 (Debian 12, restic 0.14.0-1+b5), acl 2.3.1-3
#
# Guess:  restic stores ACLs, so a restored file has the ACL that it had, wherever it is restored to.
# Real:   it sets the stored ACLs, and removes none. A file that had no ACL keeps the one that it inherits from the target
#         directory. The mode is right, and restore --verify reports nothing. (0.18.1 removes the inherited ACL.)
# Consequence: the usual restore into a share with default ACLs does not give the files their former permissions.
#
# Seen:
#   original: user::rw- group::r-- other::---
#   restored: user::rw- user:70009:rw- group::r-x mask::r-- other::---
set -euo pipefail
expected=$(sed -n '/^# Seen:/,/^set/s/^#   //p' "$0")
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T"
apt-get -qq download restic=0.14.0-1+b5 acl=2.3.1-3 >log 2>&1 || { cat log; exit 2; }
for f in *.deb; do dpkg -x "$f" x; done
export PATH=$T/x/usr/bin:$T/x/bin:$PATH RESTIC_REPOSITORY=$T/repository RESTIC_PASSWORD=example RESTIC_CACHE_DIR=$T/cache
mkdir -m 755 files share
echo text >files/report
chmod 640 files/report
setfacl --default --modify user:70009:rw share || exit 2
{ restic init && restic backup files && restic restore latest --verify --target share; } >log 2>&1 || { cat log; exit 2; }
acl() { getfacl --numeric --omit-header --no-effective "$1" | xargs; }
seen="original: $(acl files/report)
restored: $(acl share/files/report)"
echo "$seen"
[ "$seen" = "$expected" ]
