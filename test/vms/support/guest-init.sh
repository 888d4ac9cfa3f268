#!/bin/busybox sh
# The first process of the test guest. Its settings are words of the kernel's command line:
#   addr=IP/24     the address of eth0
#   lines=SECONDS  it appends a numbered, synced line to /data/own-lines at this interval
#   data=DEVICE    it makes ext4 on this device unless that has it, and uses it in place of /dev/vda
# /dev/vda, if it has ext4, is mounted at /data.
/bin/busybox --install -s /bin
ln -s bin /sbin
export PATH=/bin
mount -t proc p /proc
mount -t sysfs s /sys
mount -t devtmpfs d /dev
for module in /modules/*; do insmod "$module" 2>/dev/null; done
ip link set lo up
[ -n "$addr" ] && ip addr add "$addr" dev eth0 && ip link set eth0 up
if [ -n "$data" ] && [ "$(od -An -tx2 -j1080 -N2 "$data")" != ' ef53' ]; then
  /bin/mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 "$data"
fi
[ -b "${data:=/dev/vda}" ] && mount -t ext4 "$data" /data
[ -d /sys/firmware/efi ] && mount -t efivarfs e /sys/firmware/efi/efivars
# This keeps the disk busy, so the shutdown makes it read-only. Once unmounted, /data would accept lines into memory.
cd /data

# Port 7 echoes, port 8 is a shell, and port 9 answers each line when it is synced to /data/lines.
echo 'while read -r line; do echo "$line" >> /data/lines && sync /data/lines && echo "$line"; done' > /run/store
nc -ll -p 7 -e cat &
nc -ll -p 8 -e sh &
nc -ll -p 9 -e sh /run/store &

# The guest has no systemd. For MonitoredServices, a unit is active unless /run/failed/UNIT exists.
mkdir /run/failed
cat > /bin/systemctl <<'END'
#!/bin/sh
[ "$1" = is-active ] || exec echo running
shift 2
for unit; do if [ -e "/run/failed/$unit" ]; then echo failed; else echo active; fi; done
END
# The kernel has no driver for QEMU's watchdog. This selects its fast clock and enables it, so it expires in 2 s.
cat > /bin/start-watchdog <<'END'
#!/bin/sh
config=/sys/bus/pci/devices/0000:00:04.0/config
printf '\7\0' | dd of=$config bs=2 seek=48 conv=notrunc
printf '\2' | dd of=$config bs=1 seek=104 conv=notrunc
END
chmod +x /bin/systemctl /bin/start-watchdog

button=$(grep -l 'Power Button' /sys/class/input/event*/device/name | head -1 | cut -d/ -f5)
(dd if="/dev/input/$button" bs=24 count=1; echo shut-down >> /data/ends; sync; umount -r /data; poweroff -f) >/dev/null 2>&1 &
if [ -n "$lines" ]; then
  number=$(tail -1 /data/own-lines 2>/dev/null)
  while number=$((number + 1)); do
    echo $number >> /data/own-lines && sync /data/own-lines && echo "synced $number"
    sleep "$lines"
  done &
fi
echo GUEST-READY
while :; do
  qemu-ga -t /run -p /dev/vport?p1 2>/dev/null
  sleep 0.2
done
