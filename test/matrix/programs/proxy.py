"""The second container of a role: proxy.py HOST PORT. It passes each connection to its port 80 on to that server."""

import select
import socket
import socketserver
import sys


class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.create_connection((sys.argv[1], int(sys.argv[2]))) as server:
            other = {self.request: server, server: self.request}
            while True:
                for end in select.select(list(other), [], [])[0]:
                    data = end.recv(65536)
                    if not data:
                        return
                    other[end].sendall(data)


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True

    def handle_error(self, *_):
        """Clients give up during faults."""


Server(("", 80), Handler).serve_forever()
