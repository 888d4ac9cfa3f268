"""An SMB client for tests. It evaluates each line of its input, and prints the value or the name of the error."""

import struct
import sys
import time

from impacket import nt_errors, smb3
from impacket import smb3structs as smb2

BATCH_OPLOCK = 9
RETRY_S = 0.05
# impacket claims that it can encrypt even with SMB 2.1, which has no keys for that.
smb3.SMB2_GLOBAL_CAP_ENCRYPTION = 0


class Context:
    """A create context (MS-SMB2 2.2.13.2) with 16 bytes of data."""

    def __init__(self, name, data):
        self.bytes = struct.pack("<IHHHHI4s4x16s", 0, 16, 4, 0, 24, 16, name, data)

    def getData(self):
        return self.bytes


class Share:
    def __init__(self, address, name, user, password, timeout=120):
        self.client = smb3.SMB3(address, address, sess_port=445, timeout=timeout, preferredDialect=smb2.SMB2_DIALECT_21)
        self.client.login(user, password)
        self.tree = self.client.connectTree(name)

    def open(self, name, oplock=0, contexts=None):
        """Opens the file for writing, and allows no other open."""
        access = smb2.FILE_READ_DATA | smb2.FILE_WRITE_DATA
        return self.client.create(
            self.tree, name, access, 0, 0, smb2.FILE_OPEN_IF, 0, oplockLevel=oplock, createContexts=contexts
        )

    def open_durable(self, name):
        return self.open(name, BATCH_OPLOCK, [Context(b"DHnQ", b"")])

    def reconnect(self, name, handle):
        return self.open(name, BATCH_OPLOCK, [Context(b"DHnC", handle)])

    def open_when_free(self, name):
        while True:
            try:
                return self.open(name)
            except smb3.SessionError as error:
                if error.get_error_code() != nt_errors.STATUS_SHARING_VIOLATION:
                    raise
                time.sleep(RETRY_S)

    def write(self, handle, data):
        return self.client.write(self.tree, handle, data, 0, len(data))


for line in sys.stdin:
    try:
        value = eval(line)
        print(value if isinstance(value, (int, str)) else "ok")
    except smb3.SessionError as error:
        print(nt_errors.ERROR_MESSAGES[error.get_error_code()][0])
    except Exception as error:
        print(repr(error))
