import { readFileSync } from "node:fs";
import { join } from "node:path";
import { digestOf, part } from "../../src/lab/kernel/cache.ts";
import { hasKvm } from "../../src/lab/kernel/qemu.ts";
import type { Lab } from "../../src/lab/lab.ts";
import { report } from "../matrix/stories/pool-site.ts";
import { sh, until } from "../matrix/stories/whole-site.ts";
import { CLIENT_ADDRESS, SHARED } from "./site.ts";

/** An NVMe/TCP target with reservations. Linux has those since 6.13, so it boots the kernel of Debian's backports. */

export const SUBSYSTEM = "nqn.2027-01.invalid.muster:disk";
export const CONNECT = `nvme connect --transport tcp --traddr ${CLIENT_ADDRESS} --trsvcid 4420 --nqn ${SUBSYSTEM}`;
const READY = "the target listens";
const NAME = "nvme-target";

const INIT = `
/busybox --install -s /
mount -t configfs configfs /config
ifconfig eth0 10.0.2.15 netmask 255.255.255.0
route add default gw 10.0.2.2
truncate -s 400M /disk
cd /config/nvmet
mkdir subsystems/${SUBSYSTEM} subsystems/${SUBSYSTEM}/namespaces/1 ports/1
cd subsystems/${SUBSYSTEM}
echo 1 > attr_allow_any_host
cd namespaces/1
echo -n /disk > device_path; echo 1 > buffered_io; echo 1 > resv_enable; echo 1 > enable
cd /config/nvmet/ports/1
echo tcp > addr_trtype; echo ipv4 > addr_adrfam; echo 10.0.2.15 > addr_traddr; echo 4420 > addr_trsvcid
ln -s /config/nvmet/subsystems/${SUBSYSTEM} subsystems/
echo ${READY}
exec sleep inf`;

const BUILD = String.raw`
mkdir -p lists/partial initial/config
apt-get -qq download busybox-static
keys=/usr/share/keyrings/debian-archive-keyring.gpg
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p)
echo "deb [signed-by=$keys] $mirror trixie-backports main" > list
: > status
apt="-o Dir::Etc::SourceList=$PWD/list -o Dir::Etc::SourceParts=- -o Dir::State::Lists=$PWD/lists -o Dir::Cache=$PWD
  -o Dir::State::status=$PWD/status -o APT::Sandbox::User=root"
apt-get -qq $apt update
release=$(apt-cache $apt show linux-image-amd64 | sed -n 's/^Depends:.*linux-image-\([^ ]*\) .*/\1/p' | head -1)
apt-get -qq $apt download "linux-binary-$release" "linux-modules-$release"
for package in *.deb; do dpkg-deb --extract "$package" all; done
cp "$(find all -type f -name 'vmlinuz*' | head -1)" "$OUT/vmlinuz"
cp "$(find all -type f -name busybox -path '*bin/*' | head -1)" initial/
depmod -b all/usr "$release" 2> /dev/null
{
  printf '#!/busybox sh\nset -e\nexport PATH=/\n'
  for module in $(modprobe -d all/usr -S "$release" -a --show-depends virtio_pci virtio_net nvmet-tcp |
    awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
    xz -dc "$module" > "initial/$(basename "$module" .xz)"
    echo "/busybox insmod /$(basename "$module" .xz)"
  done
  echo "$INIT"
} > initial/init
chmod +x initial/init
(cd initial; find . | ./busybox cpio -o -H newc) > "$OUT/initrd"
`;

/** Runs the target on the client. `body` can pause it with SIGSTOP. */
export async function withTarget(lab: Lab, body: (signal: (name: NodeJS.Signals) => void) => Promise<void>) {
  const what = "Downloading the kernel of Debian's backports";
  const kernel = await part(
    { name: `${NAME}-${digestOf(BUILD + INIT)}`, what, script: BUILD, variables: { INIT } },
    report,
  );
  const log = join(SHARED, `${NAME}.log`);
  const qemu = [
    `qemu-system-x86_64 -name ${NAME} -accel ${hasKvm() ? "kvm" : "tcg"} -m 1G -nodefaults -display none -serial stdio`,
    `-kernel ${kernel}/vmlinuz -initrd ${kernel}/initrd -append 'console=ttyS0 quiet cryptomgr.notests no_timer_check'`,
    `-netdev user,id=net,restrict=on,hostfwd=tcp:${CLIENT_ADDRESS}:4420-:4420`,
    "-device virtio-net-pci,netdev=net,romfile=",
  ];
  await sh(lab.client, `setsid --fork ${qemu.join(" ")} < /dev/null > ${log} 2>&1`);
  try {
    const output = (): string => readFileSync(log, "utf8");
    await until(
      () => `${READY}:\n${output()}`,
      () => output().includes(READY),
      { everyMs: 500, limitMs: 300_000 },
    );
    await body((name) => void lab.client.kill(NAME, name));
  } finally {
    lab.client.kill(NAME, "SIGKILL");
  }
}
