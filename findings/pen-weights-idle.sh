#!/usr/bin/env bash
# pen 0.34.1 (Debian 12, pen 0.34.1-2+b1)
#
# Guess:  with -W, a server of weight 3 gets three times as many clients as one of weight 1.
# Real:   only connections that are open at the same moment are shared by weight. When each closes before the next one
#         comes, all go to the server that is named first, whatever the weights are.
# Consequence: a pair of servers with short requests and little load runs on one of them, perhaps the weaker one, and
#         no request reveals that the other one does not work.
#
# Seen, 100 clients with addresses of their own, weights 1 and 3:
#   all connected at once:    first 25, second 75
#   one after the other:      first 100, second 0
set -euo pipefail
T=$(mktemp -d) && trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  pen=0.34.1-2+b1 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export PATH="$T/usr/bin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"

# Two servers that print their name. A connection lasts until the client closes it.
cat >"$T/server.py" <<'PYTHON'
import socket, threading
def serve(port, name):
    listener = socket.create_server(("127.0.0.1", port), backlog=200)
    while True:
        client, _ = listener.accept()
        client.sendall(name)
        threading.Thread(target=lambda: (client.recv(1), client.close()), daemon=True).start()
for port, name in ((9101, b"first"), (9102, b"second")):
    threading.Thread(target=serve, args=(port, name)).start()
PYTHON
cat >"$T/clients.py" <<'PYTHON'
import collections, socket, sys, time
seen, kept = collections.Counter(), []
for number in range(1, 101):
    client = socket.create_connection(("127.0.0.1", 9100), 5, (f"127.1.0.{number}", 0))
    seen[client.recv(9).decode()] += 1
    if sys.argv[1] == "together":
        kept.append(client)
    else:
        client.close()
        time.sleep(0.03)
print(f"first {seen['first']}, second {seen['second']}")
PYTHON
python3 "$T/server.py" &
sleep 1
ask() {
  pen -f -W 9100 127.0.0.1:9101:0:0:1 127.0.0.1:9102:0:0:3 2>/dev/null &
  local pen=$!
  sleep 1
  python3 "$T/clients.py" "$1"
  kill $pen
  wait $pen || true
}
together=$(ask together) one_by_one=$(ask "one by one")
echo "all connected at once: $together"
echo "one after the other:   $one_by_one"
[ "$together" = "first 25, second 75" ] && [ "$one_by_one" = "first 100, second 0" ] && echo "Still so." && exit 0
echo "Changed." && exit 1
