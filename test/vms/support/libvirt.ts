/** A lab host has neither systemd nor a security module. Without them libvirt starts a guest sooner. */
export const START_LIBVIRT = `
mkdir -p /etc/libvirt /var/lib/libvirt /var/cache/libvirt /var/log/libvirt
mount -t tmpfs cache /var/cache/libvirt
# libvirtd looks up its default user before it reads the configuration.
getent passwd libvirt-qemu > /dev/null || echo libvirt-qemu:x:64055:64055::/:/bin/false >> /etc/passwd
getent group libvirt-qemu > /dev/null || echo libvirt-qemu:x:64055: >> /etc/group
cat > /etc/libvirt/qemu.conf <<END
user = "root"
group = "root"
swtpm_user = "root"
swtpm_group = "root"
security_driver = "none"
stdio_handler = "file"
dynamic_ownership = 0
remember_owner = 0
cgroup_controllers = []
namespaces = []
END
setsid --fork libvirtd < /dev/null > /var/log/libvirt/daemon.log 2>&1
for attempt in $(seq 100); do ! virsh version > /dev/null 2>&1 || break; sleep 0.2; done
# The first question probes QEMU, which must not happen during a failover.
virsh capabilities > /dev/null; virsh domcapabilities --virttype qemu > /dev/null`;
