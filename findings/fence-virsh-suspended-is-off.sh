#!/usr/bin/env bash
# fence_virsh 4.12.1 (Debian 12, fence-agents 4.12.1-1) with virsh 9.0.0 (libvirt-clients 9.0.0-4+deb12u2)
#
# Guess:  the agent reports "off" only for a domain that cannot continue where it was.
# Real:   a domain that has suspended itself to memory counts as off, and so does one with a managed save. The action
#         `off` succeeds for both and changes nothing. A paused domain counts as on.
# Consequence: a cluster starts the services of such a node elsewhere, and the node later continues with its own copies.
#         Disable sleep in virtual nodes, and do not let the hypervisor save them when it shuts down.
#
# Seen (with libvirt's test driver, and a local shell in place of ssh):
#   running: Status: ON
#   paused: Status: ON
#   pmsuspended: Status: OFF
#   pmsuspended: Success: Already OFF
#   saved: Status: OFF
#   saved: Success: Already OFF
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  fence-agents=4.12.1-1 libvirt-clients=9.0.0-4+deb12u2 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export PATH="$T/usr/bin:/usr/bin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu" LC_ALL=C
export PYTHONPATH="$T/usr/share/fence:$T/usr/lib/python3/dist-packages" LIBVIRT_DEFAULT_URI="test://$T/host.xml"
printf '#!/bin/sh\nPS1="[EXPECT]# " exec sh -i\n' >"$T/shell" && chmod +x "$T/shell" && touch "$T/key"

# $1 is a number of virDomainState, $2 whether there is a managed save. The other arguments are actions.
ask() {
  cat >"$T/host.xml" <<END
<node><domain type="test" xmlns:test="http://libvirt.org/schemas/domain/test/1.0">
  <name>n2</name><memory>65536</memory><os><type>hvm</type></os>
  <test:runstate>$1</test:runstate>$([ "$2" = no ] || echo '<test:hasmanagedsave/>')
</domain></node>
END
  state=$(virsh --quiet list --all --managed-save | awk '{ print $3 }') || exit 2
  for action in "${@:3}"; do
    echo "$state: $(python3 "$T/usr/sbin/fence_virsh" --ssh-path "$T/shell" --ip 127.0.0.1 --username root \
      --identity-file "$T/key" --plug n2 --action "$action" 2>&1)"
  done
}

{
  ask 1 no status
  ask 3 no status
  ask 7 no status off
  ask 5 yes status off
} | tee "$T/seen"
sed -n 's/^#   \b//p' "$0" | cmp -s - "$T/seen" && echo "Still so." && exit 0
echo "Changed." && exit 1
