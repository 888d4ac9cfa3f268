#!/usr/bin/env bash
# iptables 1.8.9 (Debian 12, iptables 1.8.9-2, with nftables 1.0.6-2+deb12u2)
#
# Guess:  a rule for certain hours works in the same hours after iptables-translate.
# Real:   iptables means UTC, nftables means the time zone of the program that loads the rule. The translation copies
#         the numbers.
# Consequence: on a server in another time zone, the window for backups or maintenance moves by hours: the transfers are
#         blocked at night and allowed by day.
#
# Seen in the time zone of Tokyo, with a rule for the hour around now:
#   iptables: 1 packet
#   nftables: 0 packets
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  iptables=1.8.9-2 nftables=1.0.6-2+deb12u2 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export T PATH="$T/usr/sbin:$T/usr/bin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"
[ -e /usr/share/zoneinfo/Asia/Tokyo ] || { echo "Needs tzdata."; exit 2; }
export XTABLES_LIBDIR="$LD_LIBRARY_PATH/xtables" TZ=Asia/Tokyo
cat >"$T/test.sh" <<'TEST'
ip link set lo up
window="--timestart $(date -u -d '-30 min' +%H:%M) --timestop $(date -u -d '+30 min' +%H:%M)"
rule="-A OUTPUT -p udp --dport 9 -m time $window -j ACCEPT"
xtables-nft-multi iptables $rule
echo x >/dev/udp/127.0.0.1/9
echo "iptables: $(xtables-nft-multi iptables -vnL OUTPUT 1 | awk '{ print $1 }') packet"
nft flush ruleset
nft add table ip filter
nft 'add chain ip filter OUTPUT { type filter hook output priority 0; }'
xtables-nft-multi iptables-translate $rule | sed "s/^nft '\(.*\)'$/\1/" | nft -f -
echo x >/dev/udp/127.0.0.1/9
echo "nftables: $(nft list ruleset | sed -nE 's/.*counter packets ([0-9]+).*/\1/p') packets"
TEST
unshare --net bash -eu "$T/test.sh" | tee "$T/seen" || exit 2
[ "$(cat "$T/seen")" = $'iptables: 1 packet\nnftables: 0 packets' ] && echo "Still so." && exit 0
echo "Changed." && exit 1
