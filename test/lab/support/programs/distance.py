"""Delays and drops what this host sends to some addresses: distance.py MILLISECONDS LOSS_PERCENT SOURCE ADDRESS...

It takes the place of netem, which many kernels lack. The packets pass a tun device, and are then routed as usual.
"""

import collections
import fcntl
import os
import random
import select
import stat
import struct
import subprocess
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
delay, loss, source, *addresses = sys.argv[1:]
delay, loss = float(delay) / 1000, float(loss) / 100

# A lab host has only the usual devices, or shares those of the machine.
device = f"/dev/distance-{source}"
os.mknod(device, stat.S_IFCHR | 0o600, os.makedev(10, 200))
tun = os.open(device, os.O_RDWR | os.O_NONBLOCK)
os.unlink(device)
fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH", b"distance", IFF_TUN | IFF_NO_PI))
settings = ["ip_forward=1", "conf.distance.accept_local=1", "conf.distance.rp_filter=0", "conf.all.rp_filter=0"]
subprocess.run(["sysctl", "-q", *(f"net.ipv4.{one}" for one in settings)], check=True)
lines = ["link set distance up txqueuelen 10000", f"route add default dev distance src {source} table 77"]
lines += [f"rule add iif lo to {address} lookup 77" for address in addresses]
subprocess.run(["ip", "-batch", "-"], input="\n".join(lines), text=True, check=True)
print("ready", flush=True)

chance = random.Random(1)
queue = collections.deque()
while True:
    wait = max(0, queue[0][0] - time.monotonic()) if queue else None
    if select.select([tun], [], [], wait)[0]:
        packet = os.read(tun, 65536)
        if packet[0] >> 4 == 4 and chance.random() >= loss:
            queue.append((time.monotonic() + delay, packet))
    while queue and queue[0][0] <= time.monotonic():
        os.write(tun, queue.popleft()[1])
