#!/usr/bin/env bash
# nftables 1.0.6 (Debian 12, nftables 1.0.6-2+deb12u2)
#
# Guess:  "jhash ip saddr mod 2" sends a client to the same server as long as the rule is the same.
# Real:   without a seed the kernel chooses one for each load of the rule. "nft list ruleset" does not print it, so the
#         rules before and after look equal.
# Consequence: after a reload of the firewall, a restart of the machine, or on the second router of a pair, about half of
#         the clients reach another server, which does not know their session. With "seed 0x1" behind "mod 2" they stay.
#
# Seen, 200 clients, rules saved with "nft list ruleset", loaded again:
#   without a seed:  the saved rules are the same to the letter, 80 to 120 clients have another server
#   with a seed:     none
set -euo pipefail
T=$(mktemp -d) N=findings-$$
trap 'ip netns del $N 2>/dev/null || true; rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  nftables=1.0.6-2+deb12u2 iproute2 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/nftables*.deb "$T"/debs/libnftables*.deb; do [ ! -e "$f" ] || dpkg -x "$f" "$T"; done
export PATH="$T/usr/sbin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"

ip netns add "$N"
ip -n "$N" link set lo up
inside() { ip netns exec "$N" "$@"; }
# One packet to each of 200 addresses. @return those that the hash puts into the first half
clients() {
  inside nft flush set ip balance first
  inside python3 -c 'import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
for i in range(1, 201): s.sendto(b"x", (f"127.0.1.{i}", 9))'
  inside nft list set ip balance first | grep -oE '127\.0\.1\.[0-9]+' | sort
}
# @param 1 what stands behind "mod 2"
moved() {
  inside nft flush ruleset
  inside nft -f - <<RULES
table ip balance {
  set first { type ipv4_addr; flags dynamic; }
  chain one { add @first { ip daddr }
  }
  chain two { counter
  }
  chain out { type filter hook output priority 0;
    jhash ip daddr mod 2 $1 vmap { 0 : jump one, 1 : jump two }
  }
}
RULES
  inside nft --stateless list ruleset >"$T/saved"
  clients >"$T/before"
  inside nft flush ruleset
  inside nft -f "$T/saved"
  inside nft --stateless list ruleset | cmp -s - "$T/saved" || { echo "the rules differ"; return; }
  clients >"$T/after"
  comm -3 "$T/before" "$T/after" | wc -l
}
without=$(moved "") with=$(moved "seed 0x1")
echo "the same rules loaded again, without a seed: $without of 200 clients have another server"
echo "the same rules loaded again, with a seed:    $with"
[ "$without" -gt 20 ] && [ "$with" = 0 ] && echo "Still so." && exit 0
echo "Changed." && exit 1
