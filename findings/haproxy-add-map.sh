#!/usr/bin/env bash
# HAProxy 2.6.12 (Debian 12, haproxy 2.6.12-1+deb12u4)
#
# Guess:  the runtime command `add map FILE www green` sends www to "green" from now on.
# Real:   for a key that is in the map already, it adds a second entry behind the first. The command succeeds,
#         `show map` lists both, and the first entry still decides.
# Consequence: a failover script that moves a name with `add map` reports success, and clients stay on the failed site.
#         Use `set map` for existing keys.
#
# Seen:
#   before:         HTTP 200 from blue
#   after add map:  www blue, www green; HTTP 200 from blue
#   after set map:  www green, www green; HTTP 200 from green
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  haproxy=2.6.12-1+deb12u4 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export T PATH="$T/usr/sbin:$T/usr/bin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"
echo 'www blue' >"$T/sites"
cat >"$T/haproxy.cfg" <<CONFIG
global
  stats socket $T/admin level admin
defaults
  mode http
  timeout connect 2s
  timeout client 5s
  timeout server 5s
frontend web
  bind 127.0.0.1:8080
  use_backend %[req.hdr(host),map($T/sites)]
backend blue
  http-request return status 200 content-type text/plain string blue
backend green
  http-request return status 200 content-type text/plain string green
CONFIG
cat >"$T/test.py" <<'TEST'
import http.client, os, socket, subprocess, time

T = os.environ["T"]
haproxy = subprocess.Popen(["haproxy", "-f", T + "/haproxy.cfg"], stderr=subprocess.DEVNULL)

def admin(command):
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(T + "/admin")
        s.sendall(command.encode() + b"\n")
        return s.makefile().read().strip()

def site():
    client = http.client.HTTPConnection("127.0.0.1", 8080)
    client.request("GET", "/", headers={"Host": "www"})
    answer = client.getresponse()
    return f"HTTP {answer.status} from {answer.read().decode()}"

def entries():
    return ", ".join(line.split(" ", 1)[1] for line in admin(f"show map {T}/sites").splitlines())

try:
    time.sleep(1.5)
    print("before:        ", site())
    for verb in "add", "set":
        problem = admin(f"{verb} map {T}/sites www green")
        print(f"after {verb} map:  {problem}{entries()}; {site()}")
finally:
    haproxy.terminate()
    haproxy.wait()
TEST
# In a network of its own, so that no port is taken.
unshare --net sh -c 'ip link set lo up && python3 "$T/test.py"' | tee "$T/seen" || exit 2
grep -q '^after add map:  www blue, www green; HTTP 200 from blue$' "$T/seen" && echo "Still so." && exit 0
echo "Changed." && exit 1
