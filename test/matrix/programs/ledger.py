"""The program of a role: ledger.py ADDRESS FILE HEARTBEATS. It acknowledges each number when that is synced.

Whenever it runs, it also appends to its own file in the directory HEARTBEATS, which shows two copies at a time.
"""

import os
import socket
import socketserver
import sys
import threading
import time

address, path, heartbeats = sys.argv[1:]
# A confined container has a host name of its own.
HOST = open("/node-name").read().strip() if os.path.exists("/node-name") else socket.gethostname()
NAME = f"{HOST}-{time.time_ns()}"
HEARTBEAT_S = 0.1
ledger = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
lock = threading.Lock()


def beat():
    with open(f"{heartbeats}/{NAME}", "ab", buffering=0) as file:
        while True:
            file.write(b"%d\n" % (time.time() * 1000))
            time.sleep(HEARTBEAT_S)


def store(line):
    try:
        with lock:
            if os.write(ledger, b" " + line) <= len(line):
                raise OSError("short write")
            os.fsync(ledger)
    except OSError as error:
        # As a database does: after a failed sync, the next one may succeed without the data.
        print(error, file=sys.stderr, flush=True)
        os._exit(1)


def stored():
    with open(path, "rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        return b" ".join(file.read().replace(b"\0", b" ").split())


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            if line.startswith(b"GET "):
                while self.rfile.readline().strip():
                    pass
                return self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n")
            if line == b"read\n":
                self.wfile.write(b"ok " + stored() + b"\n")
            else:
                store(line)
                self.wfile.write(f"ok {NAME}\n".encode())


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True

    def handle_error(self, *_):
        """Clients give up during faults."""


threading.Thread(target=beat, daemon=True).start()
Server((address, int(os.environ.get("PORT", 8080))), Handler).serve_forever()
