#!/usr/bin/env bash
# iptables 1.8.9 (Debian 12, iptables 1.8.9-2, with nftables 1.0.6-2+deb12u2)
#
# Guess:  iptables-restore-translate turns the `cluster` match (each node answers its share of the clients) into an
#         nftables rule for the same share.
# Real:   nodes count from 1, the results of the hash from 0, and the translation does not subtract. The last node asks
#         for a result that cannot occur, and nft refuses the file.
# Consequence: nft loads a file as a whole or not at all, so that node starts without any firewall, and its share of the
#         clients is not balanced.
#
# Seen for node 2 of 2:
#   iptables-restore-translate: exit code 0
#   Error: Value 2 exceeds valid range 0-1
#   rules loaded: 0
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  iptables=1.8.9-2 nftables=1.0.6-2+deb12u2 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export T PATH="$T/usr/sbin:$T/usr/bin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"
export XTABLES_LIBDIR="$LD_LIBRARY_PATH/xtables"
cat >"$T/rules" <<'RULES'
*mangle
:PREROUTING ACCEPT [0:0]
-A PREROUTING -p tcp --dport 23 -j DROP
-A PREROUTING -m cluster --cluster-total-nodes 2 --cluster-local-node 2 --cluster-hash-seed 7 -j MARK --set-mark 1
COMMIT
RULES
cat >"$T/test.sh" <<'TEST'
xtables-nft-multi iptables-restore -t <"$T/rules" || exit 1
xtables-nft-multi iptables-restore-translate -f "$T/rules" >"$T/translated" && code=0 || code=$?
echo "iptables-restore-translate: exit code $code"
nft -f "$T/translated" 2>&1 | grep -o 'Error.*'
echo "rules loaded: $(nft list ruleset | grep -c counter)"
TEST
unshare --net bash "$T/test.sh" | tee "$T/seen" || exit 2
[ "$(cat "$T/seen")" = 'iptables-restore-translate: exit code 0
Error: Value 2 exceeds valid range 0-1
rules loaded: 0' ] && echo "Still so." && exit 0
echo "Changed." && exit 1
