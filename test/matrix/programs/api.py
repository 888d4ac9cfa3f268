"""api.py SOCKET: sends each line, [path, body] in JSON, to the API of a node, and prints the answer or null."""

import json
import socket
import sys

LIMIT_S = 10

for line in sys.stdin:
    path, body = json.loads(line)
    content = "" if body is None else json.dumps(body)
    headers = f"Host: localhost\r\nContent-Type: application/json\r\nContent-Length: {len(content)}"
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(LIMIT_S)
            connection.connect(sys.argv[1])
            connection.sendall(f"{'POST' if content else 'GET'} {path} HTTP/1.0\r\n{headers}\r\n\r\n{content}".encode())
            head, answer = connection.makefile("rb").read().split(b"\r\n\r\n", 1)
        print(json.dumps(json.loads(answer) if head.split()[1] == b"200" else None), flush=True)
    except (OSError, ValueError):
        print("null", flush=True)
