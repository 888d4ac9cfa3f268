/** The scripts that create the host of a rehearsal. Their parameters are variables. Lists have an entry a line. */

/** In the host, the files of the rehearsal. Only root can enter it. */
export const INSIDE = "/run/muster-rehearsal";
/** Where the host sees the node's store of container images. */
export const NODE_IMAGES = `${INSIDE}/images`;
/** The network namespace of the client, in the host. */
export const CLIENT = "client";

/**
 * Runs on the node, in a scope of its own if WITH_SYSTEMD is not empty. The kernel gives controllers only to the groups
 * of a parent that has no processes itself. All processes of the host die with this one.
 */
export const UNSHARE = String.raw`
if [ -n "$WITH_SYSTEMD" ]; then
  # The kernel's path is that of this process's namespace, which may not be the one that is mounted.
  GROUP=/sys/fs/cgroup$(systemctl show --value -p ControlGroup "$(sed -n 's|^0::.*/||p' /proc/self/cgroup)")
  export GROUP
  mkdir "$GROUP/outside" "$GROUP/inside"; echo 0 > "$GROUP/outside/cgroup.procs"
  sed -E 's/\w+/+&/g' "$GROUP/cgroup.controllers" > "$GROUP/cgroup.subtree_control" || :
fi
exec setpriv --pdeathsig=KILL -- unshare --net --ipc --uts --mount --propagation=private --pid --kill-child \
  -- bash -euc "$ENTER"`;

/**
 * Mounts the image of a file system. The kernel removes such a loop device with its last user, whatever is killed when.
 * The host gets no other block device.
 */
const ATTACH = String.raw`
attach() {
  for _ in 1 2 3 4 5; do
    device=$(losetup --find | cut -d ' ' -f 1)
    IFS=: read -r major minor < "/sys/block/$(basename "$device")/dev"
    mknod -m 600 "$device" b "$major" "$minor"
    if mount -n -t ext4 -o loop,noinit_itable "$1" "$2"; then return; fi
    rm "$device"
  done
  return 1
}`;

/** A whiteout removes a path from an overlay at no cost. Parameters: the lower and the upper directory, the path. */
const HIDE = String.raw`
copy_up() {
  [ ! -d "$2/$3" ] || return 0
  copy_up "$1" "$2" "$(dirname "$3")"
  mkdir "$2/$3"; chown --reference="$1/$3" "$2/$3"; chmod --reference="$1/$3" "$2/$3"
}
hide() { copy_up "$1" "$2" "$(dirname "$3")"; mknod "$2/$3" c 0 0; }`;

/**
 * The first process of the host. Its root has the node's files, and every write goes to the image in DIRECTORY.
 *
 * LAYERS: mount points of the node, parents first. HIDDEN: lines of a layer's position and a path in it. OWN:
 * directories that are on the image itself. SHOWN: lines of a directory of the node and its read-only place, with a tab
 * between. DISKS: images. It prints its number on the node, and the device of each disk.
 */
export const ENTER = String.raw`
umask 022; read -r number _ < /proc/self/stat; echo "process $number"
[ -z "$WITH_SYSTEMD" ] || echo 0 > "$GROUP/inside/cgroup.procs"
${ATTACH}
${HIDE}
cd "$DIRECTORY"; mkdir dev scratch disk root
mount -n -t tmpfs -o mode=755 tmpfs dev
for name in null zero full random urandom tty fuse net/tun; do
  if [ -e "/dev/$name" ]; then cp -a --parents "/dev/$name" .; fi
done
mkdir dev/pts dev/shm; ln -s pts/ptmx dev/ptmx; ln -s /proc/self/fd dev/fd
mknod -m 600 dev/loop-control c 10 237
mount -n --bind dev /dev
attach work.img scratch; rm "$device"
while read -r image; do
  [ -n "$image" ] || continue
  # The descriptor keeps the device. It stays open until the host stops.
  attach "$image" disk; exec {kept}< "$device"; umount -n disk; echo "disk $device $kept"
done <<< "$DISKS"
rm dev/loop-control

at=0
while read -r layer; do
  upper=$PWD/scratch/upper$at; mkdir "$upper" "scratch/overlay$at"
  chown --reference="$layer" "$upper"; chmod --reference="$layer" "$upper"
  while read -r of path; do
    if [ "$of" = "$at" ]; then hide "$layer" "$upper" "$path"; fi
  done <<< "$HIDDEN"
  mkdir -p "root$layer"
  layers=lowerdir=$layer,upperdir=$upper,workdir=$PWD/scratch/overlay$at
  mount -n -t overlay -o "index=off,redirect_dir=on,$layers" overlay "root$layer"
  at=$((at + 1))
done <<< "$LAYERS"
while read -r path; do
  mkdir -p "scratch/own$path" "root$path"; mount -n --bind "scratch/own$path" "root$path"
done <<< "$OWN"
chmod 1777 root/tmp root/var/tmp
mount -n --bind dev root/dev
mount -n -t devpts -o newinstance,ptmxmode=666,mode=620 devpts root/dev/pts
mount -n -t tmpfs tmpfs root/dev/shm
mount -n -t tmpfs -o mode=755 tmpfs root/run
mkdir -m 1777 root/run/lock; mkdir -m 700 root${INSIDE} root${INSIDE}/{proc,sys,node,repository}
mount -n --bind repository root${INSIDE}/repository
while IFS=$'\t' read -r from to; do mkdir -p "root$to"; mount -n --bind -o ro "$from" "root$to"; done <<< "$SHOWN"
# A container with its own users may mount these only if one mount shows all their files.
for place in root root${INSIDE}; do
  mount -n -t proc proc "$place/proc"; mount -n -t sysfs -o ro sysfs "$place/sys"
done
# The other settings of the kernel are those of the node.
mount -n --bind -o ro root/proc/sys root/proc/sys; mount -n --bind root${INSIDE}/proc/sys/net root/proc/sys/net
if [ -e root/proc/sysrq-trigger ]; then mount -n --bind /dev/null root/proc/sysrq-trigger; fi
cd root; pivot_root . .${INSIDE}/node; cd /; umount -n -l ${INSIDE}/node
exec setpriv --bounding-set=-sys_module,-sys_time,-sys_boot,-sys_rawio,-mac_admin -- \
  unshare --cgroup -- bash -euc "$BOOT"`;

/** The first process, once it no longer sees the node. NODE_LINKS and CLIENT_LINKS: commands of `ip`. */
export const BOOT = String.raw`
ip netns add ${CLIENT}
ip -batch - <<< "$NODE_LINKS"; ip -netns ${CLIENT} -batch - <<< "$CLIENT_LINKS"
if [ -z "$WITH_SYSTEMD" ]; then echo ready; exec env -i --ignore-signal=CHLD sleep infinity; fi
mount -n -t cgroup2 cgroup2 /sys/fs/cgroup
# The units of the node can be started, but none starts by itself.
rm -rf /{etc,lib,usr/lib,usr/local/lib}/systemd/system/*.target.{wants,requires} /etc/fstab /etc/crypttab
mkdir -p /run/systemd/system
printf '%s\n' '[Unit]' 'Wants=systemd-journald.service systemd-tmpfiles-setup.service dbus.service' \
  'After=systemd-tmpfiles-setup.service dbus.service' > /run/systemd/system/rehearsal.target
# systemd closes the descriptors that keep the disks, so this process has them too.
{
  until systemctl --quiet is-active rehearsal.target 2> /dev/null; do sleep 0.1; done
  echo ready; exec sleep infinity
} &
exec env -i container=muster-rehearsal /lib/systemd/systemd --unit=rehearsal.target > /dev/null 2>&1`;

/**
 * Gives the host a store of its own with the node's images, whose files stay where they are. Podman 4.3 cannot mount
 * the images of an additional store.
 */
export const LINK_IMAGES = String.raw`
own=/var/lib/containers/storage; mkdir -p "$own/overlay"; cd ${NODE_IMAGES}
[ -d overlay-images ] && [ -d overlay/l ] || exit 0
cp -a overlay-images overlay-layers "$own"
tar --create --exclude=diff --exclude='merged/*' --exclude=backingFsBlockDev overlay |
  tar --extract --preserve-permissions --directory="$own"
for files in overlay/*/diff; do [ ! -d "$files" ] || ln -s "$PWD/$files" "$own/$files"; done`;
