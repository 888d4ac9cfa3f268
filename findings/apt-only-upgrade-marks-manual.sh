#!/usr/bin/env bash
# apt 2.6.2 (Debian 12)
#
# Guess:  `apt-get install --only-upgrade NAME` changes the version of a package and nothing else.
# Real:   a package that was installed as a dependency is marked as installed by hand, without a message. That happens
#         only if there was an update: a package that is already current keeps its mark.
# Consequence: after an update of one library, autoremove never removes it, and nodes that got the same version in
#         different ways differ in what they remove later.
#
# Seen, with both marked as automatic before:
#   automatic afterwards: current
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  apt=2.6.2 libapt-pkg6.0=2.6.2 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export PATH="$T/usr/bin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"

R="$T/root"
mkdir -p "$T/repo" "$T/build/DEBIAN" "$R"/var/{lib/dpkg,lib/apt/lists/partial,cache/apt/archives/partial,log/apt} \
  "$R"/etc/apt/{apt.conf.d,preferences.d}
for name in current old; do
  for version in 1 2; do
    printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: A <a@example.org>\nDescription: empty\n' \
      $name $version >"$T/build/DEBIAN/control"
    dpkg-deb --build "$T/build" "$T/repo/${name}_$version.deb" >/dev/null
  done
done
(cd "$T/repo" && dpkg-scanpackages --multiversion . >Packages 2>/dev/null) || { echo "It needs dpkg-dev."; exit 2; }
touch "$R/var/lib/dpkg/status"
echo "deb [trusted=yes] file:$T/repo ./" >"$R/etc/apt/sources.list"
cat >"$T/apt.conf" <<CONF
Dir "$R";
Dir::State::status "$R/var/lib/dpkg/status";
DPkg::Options { "--root=$R"; "--log=/dev/null"; };
APT::Sandbox::User "root";
CONF
export APT_CONFIG="$T/apt.conf"
{ apt-get update && apt-get install -y current=2 old=1 && apt-mark auto current old; } >"$T/log" 2>&1 || exit 2
apt-get install -y --only-upgrade current old >"$T/log" 2>&1 || exit 2
automatic=$(apt-mark showauto | xargs)
echo "automatic afterwards: $automatic"
[ "$automatic" = current ] && ! grep -qi manual "$T/log" && echo "Still so." && exit 0
echo "Changed." && exit 1
