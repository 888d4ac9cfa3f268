#!/usr/bin/env bash
# nfs-ganesha 4.3 (Debian 12, nfs-ganesha and nfs-ganesha-vfs 4.3-2), with libnfs as the client
#
# Guess:  every valid subnet can stand in a list of clients, and one more entry can only admit more clients.
# Real:   a prefix length of three digits is a syntax error, which drops the whole list, even a client that is named by
#         its address. 0.0.0.0/0 is read as a file name, and admits no client. The server logs both and starts anyway.
# Consequence: adding one IPv6 host as ADDRESS/128 locks all other clients out of that export.
#
# Seen (the client is 192.0.2.1):
#   192.0.2.1, fd00::/64: admitted
#   192.0.2.1, fd00::1/128: refused
#   192.0.2.0/24: admitted
#   0.0.0.0/0: refused
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  nfs-ganesha=4.3-2 nfs-ganesha-vfs=4.3-2 libnfs-utils >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
LIBRARIES="$T/usr/lib/$(uname -m)-linux-gnu"
export T LIBRARIES PATH="$T/usr/bin:$PATH" LD_LIBRARY_PATH="$LIBRARIES:$T/usr/lib/ganesha"
cat >"$T/test.sh" <<'TEST'
ip link set lo up; ip address add 192.0.2.1/32 dev lo
mkdir "$T/data" "$T/state"; mount -t tmpfs data "$T/data"; mount -t tmpfs run /run
for clients in '192.0.2.1, fd00::/64' '192.0.2.1, fd00::1/128' 192.0.2.0/24 0.0.0.0/0; do
  cat >"$T/conf" <<CONFIG
NFS_CORE_PARAM { Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; Enable_UDP = false;
  Bind_addr = 192.0.2.1; Plugins_Dir = "$LIBRARIES/ganesha"; }
NFSv4 { Graceless = true; RecoveryRoot = "$T/state"; }
NFS_KRB5 { Active_krb5 = false; }
EXPORT { Export_Id = 1; Path = "$T/data"; Pseudo = /data; Protocols = 4; Access_Type = None; FSAL { Name = VFS; }
  CLIENT { Clients = $clients; Protocols = 4; Access_Type = RO; } }
CONFIG
  : >"$T/log"
  ganesha.nfsd -F -f "$T/conf" -L "$T/log" -p "$T/pid" & server=$!
  for _ in $(seq 100); do grep -q 'SERVER INITIALIZED' "$T/log" && break; sleep 0.2; done
  grep -q 'SERVER INITIALIZED' "$T/log" || { tail "$T/log" >&2; kill "$server"; exit 2; }
  nfs-ls 'nfs://192.0.2.1/data?version=4' >"$T/client" 2>&1 && answer=admitted || answer=refused
  echo "$clients: $answer"
  kill "$server"; wait "$server"
done
TEST
unshare --net --mount bash "$T/test.sh" | tee "$T/seen" || exit 2
[ "$(cat "$T/seen")" = '192.0.2.1, fd00::/64: admitted
192.0.2.1, fd00::1/128: refused
192.0.2.0/24: admitted
0.0.0.0/0: refused' ] && echo "Still so." && exit 0
echo "Changed." && exit 1
