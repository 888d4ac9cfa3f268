import { LINK } from "./names.ts";

/** Longer than TCP retransmits on a closed socket, and than an NFS client without a link tries to close its session. */
const KEPT_S = 600;

/**
 * Shell functions for the network namespace `$1`. Both may be repeated.
 *
 * `cut_off` removes its link. `retire` frees its name, and keeps it under another until a later call, so that the
 * kernel's NFS sockets and timers never outlive their namespace.
 */
export const NAMESPACE_FUNCTIONS = `
cut_off() {
  ! ip -netns "$1" link show ${LINK} > /dev/null 2>&1 || ip -netns "$1" link delete ${LINK}
}
retire() {
  [ -e "/run/netns/$1" ] || return 0
  read -r now _ < /proc/uptime
  now=\${now%.*}
  for old in /run/netns/muster-retired-*; do
    [ ! -e "$old" ] || [ $((now - \${old##*-})) -lt ${KEPT_S} ] || ip netns delete "\${old##*/}" || :
  done
  kept=/run/netns/muster-retired-$$-$now
  : > "$kept"
  mount --bind "/run/netns/$1" "$kept"
  ip netns delete "$1"
}`;
