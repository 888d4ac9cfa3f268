"""disk.py freeze|crash MOUNT. See ../member-disk.ts. It acts when its input is closed, also by the parent's death."""

import fcntl
import os
import struct
import sys

FIFREEZE, FITHAW, EXT4_IOC_SHUTDOWN = 0xC0045877, 0xC0045878, 0x8004587D
NO_LOG_FLUSH = struct.pack("I", 2)
LOOP_MAJOR = 7

action, path = sys.argv[1:]
mount = os.open(path, os.O_RDONLY)
if os.major(os.fstat(mount).st_dev) != LOOP_MAJOR:
    sys.exit(f"{path} is not on a loop device")
if action == "freeze":
    fcntl.ioctl(mount, FIFREEZE)
try:
    print("ready", flush=True)
    sys.stdin.read()
finally:
    if action == "freeze":
        fcntl.ioctl(mount, FITHAW)
    else:
        fcntl.ioctl(mount, EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH)
