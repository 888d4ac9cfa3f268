"""A client of one role: client.py write|read PROTOCOL ADDRESS[,ADDRESS...] PASSWORD [patient]. See ../client.ts.

`write` stores one number after the other, and prints the number, the time and the server of each acknowledgement.
`read` prints all stored numbers.

The variables PORT, SHARE, DATABASE_USER and FIRST_NUMBER replace the defaults. With AUTHORITY, PostgreSQL must present a
certificate of that authority for SERVER_NAME. `write` exits when its standard input is closed.
"""

import io
import itertools
import json
import os
import select
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request

command, protocol, addresses, password, *is_patient = sys.argv[1:]
PORT = int(os.environ["PORT"] or 0)
SHARE = os.environ["SHARE"] or "docs"
DATABASE_USER = os.environ["DATABASE_USER"] or "postgres"
TLS = os.environ["AUTHORITY"] and ssl.create_default_context(cafile=os.environ["AUTHORITY"])
PAUSE_S = 0.25
CONNECT_LIMIT_S = 0.5
SILENCE_LIMIT_S = 3 if command == "write" else 30
# A server that keeps its old clients but accepts no new one does not serve.
CONNECTION_S = 3
if is_patient:
    PAUSE_S, CONNECT_LIMIT_S, SILENCE_LIMIT_S, CONNECTION_S = 1, 3, 30, 120
# Replication can lose only the commits that are under way at a fault.
SESSIONS, WRITE_PAUSE_S = (4, 0.025) if protocol == "postgresql-busy" else (1, PAUSE_S)
# Addresses are used in turn, but one that has failed is avoided for this long.
AVOID_S = 20
turns = dict.fromkeys(addresses.split(","), 0)
address = next(iter(turns))


def connect(port, secure=lambda connection: connection):
    with socket.create_connection((address, PORT or port), CONNECT_LIMIT_S) as connection:
        connection.settimeout(SILENCE_LIMIT_S)
        with secure(connection) as secured:
            return secured.makefile("rwb")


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


class Balanced(Ledger):
    """Every host may answer, and a client returns to its host after a repair."""

    def write(self, number):
        super().write(number)
        return "unknown"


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
        self.stream = connect(5432, self.start_tls) if TLS else connect(5432)
        self.exchange(b"", struct.pack("!I", 3 << 16) + b"user\0%s\0database\0postgres\0\0" % DATABASE_USER.encode())

    def start_tls(self, connection):
        connection.sendall(struct.pack("!IHH", 8, 1234, 5679))
        if connection.recv(1) != b"S":
            raise OSError("the server refuses TLS")
        return TLS.wrap_socket(connection, server_hostname=os.environ["SERVER_NAME"])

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


class Mariadb(Stream):
    """The user `ledger` has no password."""

    def __init__(self):
        self.stream = connect(3306)
        self.receive()
        protocol_41, secure_connection = 0x200, 0x8000
        self.exchange(1, struct.pack("<IIB23x", protocol_41 | secure_connection, 1 << 24, 8) + b"ledger\0\0")

    def receive(self):
        (header,) = struct.unpack("<I", self.stream.read(4))
        packet = self.stream.read(header & 0xFFFFFF)
        if packet[0] == 0xFF:
            raise OSError(packet)
        return packet

    def exchange(self, sequence, body):
        self.send(struct.pack("<I", len(body) | sequence << 24) + body)
        return self.receive()

    def write(self, number):
        self.exchange(0, b"\3insert into shop.ledger values (%d)" % number)
        return "unknown"

    def read(self):
        query = ["mariadb", "--no-defaults", "-h", address, "-u", "ledger", "-Ne", "select id from shop.ledger"]
        return subprocess.check_output([*query, f"--port={PORT or 3306}"], text=True).split()


class Wiki:
    """MediaWiki's API. Each number is the text of a page of its own."""

    def ask(self, **fields):
        body = urllib.parse.urlencode({"format": "json", "formatversion": 2, **fields}).encode()
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{address}:{PORT or 80}/mediawiki/api.php", body, SILENCE_LIMIT_S) as response:
            answer = json.load(response)
        if "error" in answer:
            raise OSError(answer["error"])
        return answer

    def write(self, number):
        anonymous_token = "+\\"
        answer = self.ask(action="edit", title=f"Edit {number}", text=number, token=anonymous_token)
        if answer["edit"]["result"] != "Success":
            raise OSError(answer)
        return "unknown"

    def read(self):
        query = dict(action="query", generator="allpages", gapprefix="Edit", gaplimit=50, prop="revisions")
        texts, position = [], {}
        while position is not None:
            answer = self.ask(**query, rvprop="content", rvslots="main", **position)
            pages = answer.get("query", {}).get("pages", [])
            texts += [page["revisions"][0]["slots"]["main"]["content"] for page in pages]
            position = answer.get("continue")
        return texts

    def close(self):
        pass


class Iscsi:
    """QEMU is the initiator. A number is stored by filling the sector that has it."""

    SECTOR = 512

    def __init__(self):
        portal, target = address.split("/")
        lun = f"portal={portal}:{PORT or 3260},target={target},lun=0,initiator-name=iqn.2026-01.lab.muster:client"
        self.image = ["--image-opts", f"driver=iscsi,transport=tcp,{lun}"]
        self.child = None

    def write(self, number):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
        self.child = self.child or subprocess.Popen(["qemu-io", "-t", "writethrough", *self.image], **pipes)
        self.child.stdin.write(b"write -P 1 %d %d\n" % (number * self.SECTOR, self.SECTOR))
        answer = b""
        while b"ops/sec" not in answer:
            is_ready = select.select([self.child.stdout], [], [], SILENCE_LIMIT_S)[0]
            more = self.child.stdout.read(4096) if is_ready else b""
            answer += more
            if not more or b"failed" in answer:
                raise OSError(answer)
        return "unknown"

    def read(self):
        with tempfile.NamedTemporaryFile() as copy:
            subprocess.check_call(["qemu-img", "convert", *self.image, copy.name])
            return [number for number, byte in enumerate(copy.read()[:: self.SECTOR]) if byte == 1]

    def close(self):
        self.child.kill()
        self.child.communicate()


class Smb:
    RECORD = b"%8d"

    def __init__(self):
        from impacket import smb3, smb3structs, smbconnection

        # impacket claims that it can encrypt even with SMB 2.1, which has no keys for that.
        smb3.SMB2_GLOBAL_CAP_ENCRYPTION = 0
        connect(445).close()
        self.client = smbconnection.SMBConnection(
            address, address, timeout=SILENCE_LIMIT_S, preferredDialect=smb3structs.SMB2_DIALECT_21
        )
        self.client.login("alice", password)
        self.tree = self.client.connectTree(SHARE)
        self.file = self.client.createFile(self.tree, "numbers", creationDisposition=smb3structs.FILE_OPEN_IF)

    def write(self, number):
        record = self.RECORD % number
        self.client.writeFile(self.tree, self.file, record, number * len(record))
        self.client.getSMBServer().flush(self.tree, self.file)
        return "unknown"

    def read(self):
        content = io.BytesIO()
        self.client.getFile(SHARE, "numbers", content.write, shareAccessMode=7)
        return content.getvalue().replace(b"\0", b" ").decode().split()

    def close(self):
        self.client.getSMBServer().close_session()


def words(*numbers):
    return struct.pack(f"!{len(numbers)}I", *numbers)


def opaque(data):
    return words(len(data)) + data + bytes(-len(data) % 4)


class Nfs(Stream):
    """RFC 8881. libnfs has only version 4.0, for whose clients a restarted server waits its whole grace period."""

    RECORD = b"%8d"
    CLOSE, LOOKUP, OPEN, PUTROOTFH, READ, WRITE = 4, 15, 18, 24, 25, 38
    EXCHANGE_ID, CREATE_SESSION, DESTROY_SESSION, SEQUENCE, RECLAIM_COMPLETE = 42, 43, 44, 53, 58
    COMPLETE_ALREADY = 10054
    FILE = opaque(b"numbers")

    def __init__(self):
        self.stream = connect(2049)
        self.share = [words(self.PUTROOTFH), words(self.LOOKUP) + opaque(SHARE.encode())]
        self.session, self.sequence = None, itertools.count(1)

    def compound(self, *operations, minor=1, allowed=0):
        """Returns what follows the status of the first operation."""
        as_user = words(1) + opaque(words(0, 0, 1000, 1000, 0))
        call = words(time.monotonic_ns() % 2**32, 0, 2, 100003, 4, 1) + as_user + words(0, 0)
        call += words(0, minor, len(operations)) + b"".join(operations)
        self.send(words(1 << 31 | len(call)) + call)
        reply, mark = b"", 0
        while mark < 1 << 31:
            (mark,) = struct.unpack("!I", self.stream.read(4))
            reply += self.stream.read(mark % (1 << 31))
        (status,) = struct.unpack_from("!I", reply, 24)
        if status not in (0, allowed):
            raise OSError(f"NFS status {status}")
        return reply[44:]

    def in_session(self, *operations, **options):
        sequence = words(self.SEQUENCE) + self.session + words(next(self.sequence), 0, 0, 0)
        return self.compound(sequence, *operations, **options)

    def log_in(self):
        """Always as the same client, which has nothing to reclaim."""
        client = self.compound(words(self.EXCHANGE_ID, 0, os.getpid()) + opaque(b"matrix") + words(0, 0, 0))[:12]
        channel = words(0, 65536, 65536, 4096, 8, 1, 0)
        self.session = self.compound(words(self.CREATE_SESSION) + client + words(0) + 2 * channel + words(0, 1, 0))[:16]
        self.in_session(words(self.RECLAIM_COMPLETE, 0), allowed=self.COMPLETE_ALREADY)

    def write(self, number):
        """The verifier of a write changes with each start of a server."""
        if self.session is None:
            self.log_in()
        record, current_state, file_sync = self.RECORD % number, words(1, 0, 0, 0), 2
        create_with_mode = words(1, 0, 2, 0, 2) + opaque(words(0o644))
        reply = self.in_session(
            *self.share,
            words(self.OPEN, 0, 0x402, 0, 0, 0) + opaque(b"writer") + create_with_mode + words(0) + self.FILE,
            words(self.WRITE) + current_state + words(0, number * len(record), file_sync) + opaque(record),
            words(self.CLOSE, 0) + current_state,
        )
        count, committed, verifier = struct.unpack("!II8s", reply[-40:-24])
        if (count, committed) != (len(record), file_sync):
            raise OSError("the write is not stable")
        return verifier.hex()

    def read(self):
        """With version 4.0 and no state, so that the server records no second client."""
        read_all = words(self.READ, 0, 0, 0, 0, 0, 0, 1 << 22)
        reply = self.compound(*self.share, words(self.LOOKUP) + self.FILE, read_all, minor=0)
        return reply[32:].replace(b"\0", b" ").decode().split()

    def close(self):
        # After an error the server may be silent, and the client must not wait for it twice.
        if self.session is not None and sys.exc_info()[0] is None:
            self.compound(words(self.DESTROY_SESSION) + self.session)
        super().close()


Session = {
    "ledger": Ledger,
    "balanced": Balanced,
    "guest": Guest,
    "postgresql": Postgresql,
    "postgresql-busy": Postgresql,
    "postgresql-reader": PostgresqlReader,
    "mariadb": Mariadb,
    "wiki": Wiki,
    "smb": Smb,
    "nfs": Nfs,
    "iscsi": Iscsi,
}[protocol]

if command == "read":
    print(*Session().read())
    sys.exit()

numbers = itertools.count(int(os.environ["FIRST_NUMBER"]))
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
sys.stdin.read()
os._exit(0)
