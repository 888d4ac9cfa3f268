"""A client of one role: client.py write|read PROTOCOL ADDRESS[,ADDRESS...] PASSWORD. See ../client.ts.

`write` stores one number after the other, and prints the number, the time and the server of each acknowledgement.
`read` prints all stored numbers.
"""

import io
import itertools
import socket
import struct
import sys
import threading
import time

command, protocol, addresses, password = sys.argv[1:]
PAUSE_S = 0.25
CONNECT_LIMIT_S = 0.5
SILENCE_LIMIT_S = 3 if command == "write" else 30
# A server that keeps its old clients but accepts no new one does not serve.
CONNECTION_S = 3
# Replication can lose only the commits that are under way at a fault.
SESSIONS, WRITE_PAUSE_S = (4, 0.025) if protocol == "postgresql-busy" else (1, PAUSE_S)
# Addresses are used in turn, but one that has failed is avoided for this long.
AVOID_S = 20
turns = dict.fromkeys(addresses.split(","), 0)
address = next(iter(turns))


def connect(port):
    with socket.create_connection((address, port), CONNECT_LIMIT_S) as connection:
        connection.settimeout(SILENCE_LIMIT_S)
        return connection.makefile("rwb")


class Stream:
    def send(self, data):
        self.stream.write(data)
        self.stream.flush()

    def ask(self, line):
        self.send(line.encode() + b"\n")
        answer = self.stream.readline().decode()
        if not (answer.startswith("ok") and answer.endswith("\n")):
            raise OSError(answer)
        return answer.split()[1:]

    def close(self):
        self.stream.close()


class Ledger(Stream):
    """ledger.py"""

    def __init__(self):
        self.stream = connect(8080)

    def write(self, number):
        return self.ask(str(number))[0]

    def read(self):
        return self.ask("read")


class Guest(Stream):
    """The shell of the test guest."""

    def __init__(self):
        self.stream = connect(8)
        (self.boot,) = self.ask("grep -q /data /proc/mounts && echo ok $(cat /proc/sys/kernel/random/boot_id)")

    def write(self, number):
        self.ask(f"echo ' {number}' >> /data/numbers && sync /data/numbers && echo ok")
        return self.boot

    def read(self):
        return self.ask("echo 3 > /proc/sys/vm/drop_caches; echo ok $(cat /data/numbers)")


class Postgresql(Stream):
    """It speaks the protocol itself, because psql cannot limit the wait for a silent server."""

    def __init__(self):
        self.stream = connect(5432)
        self.exchange(b"", struct.pack("!I", 3 << 16) + b"user\0postgres\0\0")

    def exchange(self, kind, body):
        self.send(kind + struct.pack("!I", len(body) + 4) + body)
        rows = []
        while True:
            kind, length = struct.unpack("!cI", self.stream.read(5))
            body = self.stream.read(length - 4)
            if kind == b"E":
                raise OSError(body)
            if kind == b"D":
                rows.append(body[6:].decode())
            if kind == b"Z":
                return rows

    def write(self, number):
        query = b"insert into ledger values (%d) returning extract(epoch from pg_postmaster_start_time())\0"
        return self.exchange(b"Q", query % number)[0]

    def read(self):
        return self.exchange(b"Q", b"select coalesce(string_agg(id::text, ' '), '') from ledger\0")


class PostgresqlReader(Postgresql):
    """It stores nothing, and any member may answer it."""

    def write(self, number):
        self.exchange(b"Q", b"select max(id) from ledger\0")
        return "unknown"


class Smb:
    RECORD = b"%8d"

    def __init__(self):
        from impacket import smb3structs, smbconnection

        connect(445).close()
        self.client = smbconnection.SMBConnection(
            address, address, timeout=SILENCE_LIMIT_S, preferredDialect=smb3structs.SMB2_DIALECT_21
        )
        self.client.login("alice", password)
        self.tree = self.client.connectTree("docs")
        self.file = self.client.createFile(self.tree, "numbers", creationDisposition=smb3structs.FILE_OPEN_IF)

    def write(self, number):
        record = self.RECORD % number
        self.client.writeFile(self.tree, self.file, record, number * len(record))
        self.client.getSMBServer().flush(self.tree, self.file)
        return "unknown"

    def read(self):
        content = io.BytesIO()
        self.client.getFile("docs", "numbers", content.write, shareAccessMode=7)
        return content.getvalue().replace(b"\0", b" ").decode().split()

    def close(self):
        self.client.getSMBServer().close_session()


Session = {
    "ledger": Ledger,
    "guest": Guest,
    "postgresql": Postgresql,
    "postgresql-busy": Postgresql,
    "postgresql-reader": PostgresqlReader,
    "smb": Smb,
}[protocol]

if command == "read":
    print(*Session().read())
    sys.exit()

numbers = itertools.count(1)
printing = threading.Lock()


def keep_writing():
    global address
    while True:
        address = min(turns, key=turns.get)
        turns[address] = time.monotonic()
        try:
            session = Session()
            try:
                for number in itertools.islice(numbers, round(CONNECTION_S / WRITE_PAUSE_S)):
                    server = session.write(number)
                    with printing:
                        print(number, round(time.time() * 1000), server, flush=True)
                    time.sleep(WRITE_PAUSE_S)
            finally:
                session.close()
        except Exception as error:
            turns[address] += AVOID_S
            # A number that was not acknowledged may be stored or not.
            print(repr(error), file=sys.stderr, flush=True)
            time.sleep(PAUSE_S)


for _ in range(SESSIONS):
    threading.Thread(target=keep_writing).start()
