#!/usr/bin/env bash
# BIND 9.18.49 (Debian 12, bind9 and bind9-dnsutils 1:9.18.49-1~deb12u3)
#
# Guess:  when nsupdate exits with code 0 and the server returns NOERROR, the record is in the zone.
# Real:   a name cannot have an alias (CNAME) beside other records. The server leaves out the record that does not
#         fit and returns NOERROR all the same. So it is in both directions.
# Consequence: a failover that points a name to the standby site with a CNAME reports success, and the name still has
#         the address of the failed site. Delete the old records in the same update.
#
# Seen:
#   add CNAME to a name with an address: exit code 0, the name still is 192.0.2.1
#   add an address to an alias:          exit code 0, the name still is standby.example.test.
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  bind9=1:9.18.49-1~deb12u3 bind9-dnsutils=1:9.18.49-1~deb12u3 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export T PATH="$T/usr/sbin:$T/usr/bin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"
cat >"$T/zone" <<'ZONE'
$TTL 60
@ SOA ns admin 1 3600 600 86400 60
@ NS ns
ns A 127.0.0.1
www A 192.0.2.1
alias CNAME standby
ZONE
cat >"$T/named.conf" <<CONFIG
options { directory "$T"; listen-on { 127.0.0.1; }; listen-on-v6 { none; }; pid-file none; session-keyfile none; };
controls { };
zone "example.test" { type primary; file "zone"; allow-update { 127.0.0.1; }; };
CONFIG
cat >"$T/test.sh" <<'TEST'
ip link set lo up
named -g -c "$T/named.conf" 2>"$T/log" & server=$!
for _ in $(seq 50); do grep -q ' running$' "$T/log" && break; sleep 0.2; done
add() {
  printf 'server 127.0.0.1\nzone example.test\nupdate add %s\nsend\n' "$*" | nsupdate
  echo "exit code $?, the name still is $(dig +noall +answer @127.0.0.1 "$1" | awk '{ print $5 }')"
}
echo "add CNAME to a name with an address: $(add www.example.test. 60 CNAME standby.example.test.)"
echo "add an address to an alias:          $(add alias.example.test. 60 A 192.0.2.2)"
kill "$server"; wait "$server"
TEST
# In a network of its own, so that no port is taken.
unshare --net bash "$T/test.sh" | tee "$T/seen" || exit 2
[ "$(cat "$T/seen")" = 'add CNAME to a name with an address: exit code 0, the name still is 192.0.2.1
add an address to an alias:          exit code 0, the name still is standby.example.test.' ] &&
  echo "Still so." && exit 0
echo "Changed." && exit 1
