#!/usr/bin/env bash
# HAProxy 2.6.12 (Debian 12, haproxy 2.6.12-1+deb12u4)
#
# Guess:  when the agent on a server reports "99%", HAProxy sends that server one request in a hundred less.
# Real:   percentages are rounded down, and a server without `weight` in the configuration has weight 1. So each value
#         below 100% gives it weight 0: it gets no more requests. `set server NAME weight 50%` has the same effect.
# Consequence: when all agents report a little load, all servers are out of use, and clients get "503 Service
#         Unavailable" although every server is healthy. Set `weight 100` for each server.
#
# Seen:
#   `agent says 100%`: weight 1 (initial 1), HTTP 200
#   `agent says 99%`: weight 0 (initial 1), HTTP 503
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  haproxy=2.6.12-1+deb12u4 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export T PATH="$T/usr/sbin:$T/usr/bin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"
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
  default_backend servers
backend servers
  server one 127.0.0.1:8081 agent-check agent-port 8082 agent-inter 200
frontend one
  bind 127.0.0.1:8081
  http-request return status 200
CONFIG
cat >"$T/test.py" <<'TEST'
import http.client, os, socket, subprocess, threading, time

report = b"100%\n"
agent = socket.create_server(("127.0.0.1", 8082))

def answer():
    while True:
        connection, _ = agent.accept()
        connection.sendall(report)
        connection.close()

threading.Thread(target=answer, daemon=True).start()
haproxy = subprocess.Popen(["haproxy", "-f", os.environ["T"] + "/haproxy.cfg"], stderr=subprocess.DEVNULL)

def look():
    time.sleep(2)
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(os.environ["T"] + "/admin")
        s.sendall(b"get weight servers/one\n")
        weight = s.makefile().read().strip()
    client = http.client.HTTPConnection("127.0.0.1", 8080)
    client.request("GET", "/")
    print(f"agent says {report.decode().strip()}: weight {weight}, HTTP {client.getresponse().status}")

try:
    look()
    report = b"99%\n"
    look()
finally:
    haproxy.terminate()
    haproxy.wait()
TEST
# In a network of its own, so that no port is taken.
unshare --net sh -c 'ip link set lo up && python3 "$T/test.py"' | tee "$T/seen" || exit 2
[ "$(tail -1 "$T/seen")" = 'agent says 99%: weight 0 (initial 1), HTTP 503' ] && echo "Still so." && exit 0
echo "Changed." && exit 1
