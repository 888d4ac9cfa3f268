"""Does I/O on disk0 of a running guest, through its own QEMU: guest-io.py SOCKET 'write -P 7 0 4k' …"""

import json
import socket
import sys

connection = socket.socket(socket.AF_UNIX)
connection.connect(sys.argv[1])
stream = connection.makefile("rw")


def execute(command, **arguments):
    print(json.dumps({"execute": command, "arguments": arguments}), file=stream, flush=True)
    for line in stream:
        answer = json.loads(line)
        if "return" in answer or "error" in answer:
            assert not answer.get("return") and "error" not in answer, line
            return
    sys.exit("QEMU has closed its socket")


execute("qmp_capabilities")
for text in sys.argv[2:]:
    line = f'qemu-io -d /machine/peripheral/disk.disk0/virtio-backend "{text}"'
    execute("human-monitor-command", **{"command-line": line})
