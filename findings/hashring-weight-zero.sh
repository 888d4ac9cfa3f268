#!/usr/bin/env bash
# npm package hashring 3.2.0
#
# Guess:  a server with weight 0 gets no keys.
# Real:   0 counts as "not given", which means 1: among servers of weight 1 it keeps a full share.
# Consequence: an administrator sets the weight of a server to 0, waits and switches it off. A third of the clients still
#         went there, and fail. Remove the server from the ring instead.
#
# Seen with three servers and 30000 keys:
#   weights 1, 1, 0: the server with weight 0 has 10249 keys
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT
npm install --prefix "$T" --cache "$T/cache" --ignore-scripts --no-audit --no-fund --silent \
  hashring@3.2.0 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
cat >"$T/test.cjs" <<'TEST'
const Ring = require("hashring");
const ring = new Ring({ "10.0.0.1:80": 1, "10.0.0.2:80": 1, "10.0.0.3:80": 0 });
const keys = Array.from({ length: 30000 }, (_, i) => `client-${i}`);
const drained = keys.filter((key) => ring.get(key) === "10.0.0.3:80").length;
console.log(`weights 1, 1, 0: the server with weight 0 has ${drained} keys`);
TEST
node "$T/test.cjs" | tee "$T/seen" || exit 2
! grep -q 'has 0 keys' "$T/seen" && echo "Still so." && exit 0
echo "Changed." && exit 1
