#!/usr/bin/env bash
# nftables 1.0.6 (Debian 12, nftables 1.0.6-2+deb12u2)
#
# Guess:  `nft -j list ruleset` is a complete backup that `nft -j -f` restores.
# Real:   the JSON form leaves out the flags of a table and the policy of a `ct timeout` object. The restore exits with
#         exit code 0, a table that was switched off ("dormant") filters again, and the time-outs are gone.
#         The text form (`nft list ruleset`) keeps both.
# Consequence: after a restore, a blocking table that was prepared for emergencies is active and cuts the node off.
#
# Seen after the restore, compared with before:
#   -flags dormant
#   -policy = { established : 100, close : 4 }
#   +policy = {  }
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  nftables=1.0.6-2+deb12u2 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export PATH="$T/usr/sbin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"

cat >"$T/rules" <<'RULES'
table inet emergency {
  flags dormant
  ct timeout short {
    protocol tcp
    l3proto ip
    policy = { established : 100, close : 4 }
  }
  chain input {
    type filter hook input priority 0; policy drop;
  }
}
RULES
export T
unshare --net bash -eu <<'TEST' || exit 2
nft -f "$T/rules"
nft list ruleset >"$T/before"
nft -j list ruleset >"$T/backup.json"
nft flush ruleset
nft -j -f "$T/backup.json"
nft list ruleset >"$T/after"
TEST
diff -U0 "$T/before" "$T/after" | grep -E '^[-+]\s' | tee "$T/changes" || true
grep -q 'flags dormant' "$T/before"
! grep -q 'flags dormant' "$T/after" && grep -q 'policy = {  }' "$T/after" && echo "Still so." && exit 0
echo "Changed: the JSON backup is complete now." && exit 1
