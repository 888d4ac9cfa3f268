#!/usr/bin/env bash
# resource-agents 4.12.0 (Debian 12, resource-agents 1:4.12.0-2) with virsh 9.0.0 (libvirt-clients 9.0.0-4+deb12u2)
#
# Guess:  Pacemaker's VirtualDomain agent accepts every domain XML that libvirt accepts, however its lines are broken.
# Real:   the agent takes the name from the text of a line. If another element follows on that line, it finds no name.
#         `monitor` then fails for a healthy guest, and `stop` reports success without asking libvirt.
# Consequence: after a program has rewritten the file on one node with other line breaks, the cluster believes that the
#         guest has stopped there, and may start a second copy on another node. Keep the layout of `virsh dumpxml`.
#
# Seen (with libvirt's test driver, in which the domain "test" always runs; 0 = success, 1 = error):
#   own line: libvirt accepts it, monitor 0
#   shared line: libvirt accepts it, monitor 1
#   shared line: stop 0, "environment is invalid, resource considered stopped"
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  resource-agents=1:4.12.0-2 libvirt-clients=9.0.0-4+deb12u2 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export PATH="$T/usr/bin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu" OCF_ROOT="$T/usr/lib/ocf"
export HA_RSCTMP="$T" HA_LOGFACILITY=none OCF_RESOURCE_INSTANCE=guest
export OCF_RESKEY_config="$T/domain.xml" OCF_RESKEY_hypervisor=test:///default OCF_RESKEY_CRM_meta_interval=10000

agent() {
  local code=0
  "$OCF_ROOT/resource.d/heartbeat/VirtualDomain" "$1" >>"$T/agent.log" 2>&1 || code=$?
  echo "$1 $code"
}

# $2 is the white space after the name.
layout() {
  printf '<domain type="test">\n<name>test</name>%b%s%s</domain>\n' "$2" \
    '<uuid>6695eb01-f6a4-8304-79aa-97f2502e193f</uuid>' '<memory>65536</memory><os><type>hvm</type></os>' >"$T/domain.xml"
  virsh --connect test:///default define "$T/domain.xml" >/dev/null || exit 2
  echo "$1: libvirt accepts it, $(agent monitor)"
}

{
  layout "own line" '\n'
  layout "shared line" ''
  : >"$T/agent.log"
  echo "shared line: $(agent stop), \"$(grep -o -m1 'environment is invalid.*' "$T/agent.log")\""
} | tee "$T/seen"
sed -n 's/^#   \b//p' "$0" | cmp -s - "$T/seen" && echo "Still so." && exit 0
echo "Changed." && exit 1
