"""Uses a shared volume, and prints a line for everything that the volume has acknowledged. See workload.ts."""

import fcntl
import hashlib
import os
import sqlite3
import sys
import threading
import time

command, root, *words = sys.argv[1:]
PAUSE_S = 0.3


def say(*parts):
    os.write(1, (" ".join(map(str, parts)) + "\n").encode())


def content_of(name):
    return hashlib.sha256(name.encode()).digest() * 2048


def write_file(name):
    with open(f"{root}/files/{name}", "wb", buffering=0) as file:
        file.write(content_of(name))
        os.fsync(file.fileno())
    say("file", name)


def count(_name):
    with open(os.open(f"{root}/counter", os.O_RDWR | os.O_CREAT), "r+b", buffering=0) as file:
        # A blocking request backs off for up to 30 s, which would hide the length of a pause.
        while True:
            try:
                fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
            except BlockingIOError:
                time.sleep(PAUSE_S)
        value = int(os.pread(file.fileno(), 20, 0) or 0) + 1
        # So that most faults meet a node that holds the lock.
        time.sleep(PAUSE_S)
        os.pwrite(file.fileno(), b"%20d" % value, 0)
        os.fsync(file.fileno())
    say("count", value)


def insert(name):
    database = sqlite3.connect(f"{root}/rows.db", timeout=600)
    try:
        with database:
            database.execute("create table if not exists rows (name)")
            database.execute("insert into rows values (?)", (name,))
        say("row", name)
    except sqlite3.OperationalError as error:
        # The removal of the journal may have been repeated after a failover.
        say("retry", error.sqlite_errorname)
    finally:
        database.close()


def repeat(step):
    try:
        for number in range(10**9):
            step(f"{words[0]}-{number}")
            time.sleep(2 * PAUSE_S)
    except Exception as error:
        say("error", step.__name__, repr(error))


if command == "run":
    os.makedirs(f"{root}/files", exist_ok=True)
    for step in (write_file, count, insert):
        threading.Thread(target=repeat, args=(step,)).start()
else:
    for name in os.listdir(f"{root}/files"):
        with open(f"{root}/files/{name}", "rb") as file:
            if file.read() == content_of(name):
                say("file", name)
    database = sqlite3.connect(f"{root}/rows.db", timeout=600)
    say("integrity", *database.execute("pragma integrity_check").fetchone())
    for (name,) in database.execute("select name from rows").fetchall():
        say("row", name)
