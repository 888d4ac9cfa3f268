#!/usr/bin/env bash
# QEMU 7.2 with SeaBIOS 1.16.2 (Debian 12, qemu-system-x86 1:7.2+dfsg-7+deb12u18+b3, seabios 1.16.2-1)
#
# Guess:  a guest that was suspended to memory (S3) and woken works as before.
# Real:   on the machine type q35, the registers of ACPI power management are no longer mapped afterwards. The guest
#         runs, but does not see its power button, and can neither suspend again nor power off. On `pc` it can.
# Consequence: an orderly shutdown of such a guest waits for its whole timeout, and then cuts the power.
#         Do not offer S3: -global ICH9-LPC.disable_s3=1.
#
# Seen:
#   pc: woken, and powered off
#   q35: woken, and still on
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial" "$T/root/sys"
kernel=$(apt-cache depends linux-image-cloud-amd64 | awk '$1 == "Depends:" { print $2; exit }')
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  qemu-system-{x86,common}=1:7.2+dfsg-7+deb12u18+b3 qemu-system-data seabios=1.16.2-1 \
  >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
(cd "$T/debs" && apt-get -qq -o APT::Sandbox::User=root download "$kernel" busybox-static) || exit 2
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export T PATH="$T/usr/bin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"
export QEMU_MODULE_DIR="$LD_LIBRARY_PATH/qemu"
cp "$T/bin/busybox" "$T/root"
cat >"$T/root/init" <<'INIT'
#!/busybox sh
/busybox mount -t sysfs sys /sys
echo mem > /sys/power/state
echo WOKEN
/busybox poweroff -f
INIT
chmod +x "$T/root/init"
(cd "$T/root" && find . | ./busybox cpio -o -H newc >"$T/initrd" 2>/dev/null)
cat >"$T/test.py" <<'TEST'
import glob, os, subprocess, time

T = os.environ["T"]
for machine in "pc", "q35":
    log = f"{T}/{machine}.log"
    qemu = subprocess.Popen(
        ["qemu-system-x86_64", "-M", machine, "-m", "128", "-nodefaults", "-display", "none", "-qmp", "stdio",
         "-L", T + "/usr/share/seabios", "-L", T + "/usr/share/qemu", "-serial", "file:" + log,
         "-kernel", glob.glob(T + "/boot/vmlinuz-*")[0], "-initrd", T + "/initrd",
         "-append", "console=ttyS0 no_console_suspend no_timer_check cryptomgr.notests"],
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
    try:
        qemu.stdin.write('{"execute": "qmp_capabilities"}\n')
        next(line for line in qemu.stdout if '"SUSPEND"' in line)
        qemu.stdin.write('{"execute": "system_wakeup"}\n')
        time.sleep(10)
        woken = "woken" if "WOKEN" in open(log).read() else "not woken"
        print(f"{machine}: {woken}, and {'still on' if qemu.poll() is None else 'powered off'}")
    finally:
        qemu.kill()
TEST
timeout 180 python3 "$T/test.py" | tee "$T/seen" || exit 2
grep -q '^pc: woken, and powered off$' "$T/seen" || exit 2
grep -q '^q35: woken, and still on$' "$T/seen" && echo "Still so." && exit 0
echo "Changed." && exit 1
