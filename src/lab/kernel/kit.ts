import { spawn } from "node:child_process";
import { join } from "node:path";
import { invalid } from "../../model/errors.ts";
import { collect } from "../commands.ts";
import { SYSTEM_PATH } from "../requirements.ts";
import { digestOf, part } from "./cache.ts";
import type { Progress } from "./cache.ts";
import { QEMU_KERNEL_SCRIPT } from "./qemu.ts";
import { prepareRegisterLibrary } from "./register-state.ts";

/**
 * Provides the files that a host with its own kernel needs: Debian's user-mode Linux, and tools that are unpacked but
 * not installed.
 */

export interface Kit {
  /** The executable of user-mode Linux; with `qemu`, the directory of Debian's ordinary kernel. */
  readonly kernel: string;
  /** A library that user-mode Linux needs on this processor (register-state.ts). */
  readonly preload?: string;
  /** The unpacked packages of QEMU, if the hosts run in that. */
  readonly qemu?: string;
  /** The directory mounted at /usr/lib/modules in a host. */
  readonly modules: string;
  /** Unpacked packages. A host sees them on top of the files of the machine. */
  readonly tools: string;
}

export interface KitOptions {
  /** Also builds the modules of nftables and WireGuard that a node needs and user-mode Linux lacks: minutes of CPU. */
  readonly needsGate?: boolean;
  /** The hosts run in QEMU, also where user-mode Linux boots. */
  readonly needsQemu?: boolean;
  /** More of Debian's packages, which only some labs need. */
  readonly packages?: readonly string[];
  readonly progress?: Progress;
}

/** LIO is configured through configfs and needs no package. */
const PACKAGES: readonly string[] = [
  "busybox-static",
  "kmod",
  "udev",
  "dmsetup",
  "xfsprogs",
  "open-iscsi",
  "multipath-tools",
  "sg3-utils",
  "drbd-utils",
  "lvm2",
  "thin-provisioning-tools",
  "nfs-kernel-server",
  "wireguard-tools",
];

const PROBE_LIMIT_MS = 60_000;

/** The kernel panics when its first process exits, and signals its whole process group. */
const PROBE_SCRIPT = `
ulimit -c 0
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
setsid --wait env LD_PRELOAD="$2" "$1" mem=64M uml_dir="$directory" root=/dev/root rootfstype=hostfs ro quiet \\
  con=null con0=null,fd:1 ssl=null init=/bin/echo -- booted | cat
`;

const KERNEL_SCRIPT = `
apt-get -qq download user-mode-linux
dpkg-deb --field user-mode-linux_*.deb Built-Using > "$OUT/built-using"
dpkg-deb --extract user-mode-linux_*.deb "$OUT"
`;

/** Packages that are installed are left out: a host sees those anyway. */
const TOOLS_SCRIPT = `
for directory in bin sbin lib lib64; do
  mkdir -p "$OUT/usr/$directory"
  ln -s "usr/$directory" "$OUT/$directory"
done
apt-get --simulate install --no-install-recommends $PACKAGES > plan
apt-get -qq download $({ awk '/^Inst/ { print $2 }' plan; echo busybox-static; echo kmod; } | sort -u)
for package in *.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar --extract --keep-directory-symlink --directory "$OUT"
done
`;

const GATE_SCRIPT = String.raw`
for program in gcc make bc xz; do
  command -v $program > /dev/null || { echo "the program '$program' was not found" >&2; exit 1; }
done
version=$(sed -n 's/.*linux (= \([^)]*\)).*/\1/p' "$KERNEL/built-using")
series=$(echo "$version" | cut -d. -f1,2)
apt-get -qq download "linux-source-$series=$version"
dpkg-deb --fsys-tarfile linux-source-*.deb | tar -xO "./usr/src/linux-source-$series.tar.xz" |
  tar -xJ --exclude='*/drivers/[!n]*.[ch]' --exclude='*/drivers/net/[!w]*.[ch]'
cd "linux-source-$series"
export PATH="$PATH:$TOOLS/usr/bin:$TOOLS/usr/sbin"
export M4=$(command -v m4)
[ ! -d "$TOOLS/usr/share/bison" ] || export BISON_PKGDATADIR="$TOOLS/usr/share/bison"
zcat "$KERNEL/usr/share/doc/user-mode-linux/config.gz" > .config
scripts/config -e NF_TABLES_INET -e NF_TABLES_ARP -e NF_TABLES_NETDEV -e NF_TABLES_IPV4 -e NF_TABLES_IPV6 \
  -m NFT_FIB_IPV4 -m NFT_FIB_IPV6 -m NFT_FIB_INET -m NFT_NAT -m WIREGUARD \
  -d DEBUG_INFO_DWARF_TOOLCHAIN_DEFAULT -e DEBUG_INFO_NONE
modules="net/netfilter/nf_tables.ko net/netfilter/nft_fib.ko net/netfilter/nft_fib_inet.ko
  net/ipv4/netfilter/nft_fib_ipv4.ko net/ipv6/netfilter/nft_fib_ipv6.ko
  net/netfilter/nf_nat.ko net/netfilter/nft_nat.ko net/netfilter/nft_chain_nat.ko net/netfilter/nft_masq.ko
  net/netfilter/nft_ct.ko drivers/net/wireguard/wireguard.ko lib/crypto/libchacha20poly1305.ko
  lib/crypto/libcurve25519.ko lib/crypto/libcurve25519-generic.ko"
make -s ARCH=um olddefconfig modules_prepare
make -s ARCH=um KBUILD_MODPOST_WARN=1 $modules
mkdir "$OUT/lib"
cp -a "$KERNEL/usr/lib/uml/modules" "$OUT/lib/modules"
release=$(ls "$OUT/lib/modules")
cp --parents $modules "$OUT/lib/modules/$release/kernel/"
ln -s "$TOOLS/usr/bin/kmod" depmod
./depmod -b "$OUT" "$release"
`;

/** Downloads and unpacks Debian's packages, with their dependencies, unless they are cached. @returns their root */
export function unpackPackages(names: readonly string[], what: string, progress?: Progress): Promise<string> {
  const list = [...new Set(names)].sort().join(" ");
  return part({ name: `tools-${digestOf(list)}`, what, script: TOOLS_SCRIPT, variables: { PACKAGES: list } }, progress);
}

/**
 * Fetches and builds what is not in the cache.
 *
 * @throws LabError when a step fails; MusterError MUSTER_TIMEOUT (20 minutes for a step)
 */
export async function prepareKit(options: KitOptions = {}): Promise<Kit> {
  const { needsGate = false, needsQemu = false, packages = [], progress } = options;
  const unpack = (names: readonly string[], what: string): Promise<string> => unpackPackages(names, what, progress);
  const kernel = await part({ name: "kernel", what: "Downloading user-mode Linux", script: KERNEL_SCRIPT }, progress);
  const tools = await unpack([...PACKAGES, ...packages], "Downloading the storage tools");
  const userMode = needsQemu ? null : await chooseUserMode(join(kernel, "usr/bin/linux.uml"), progress);
  if (userMode === null) {
    const qemu = await unpack(["qemu-system-x86"], "Downloading QEMU");
    const download = { name: "qemu-kernel", what: "Downloading Debian's kernel", script: QEMU_KERNEL_SCRIPT };
    const debian = await part({ ...download, variables: { TOOLS: tools } }, progress);
    return { kernel: debian, qemu, modules: join(debian, "lib/modules"), tools };
  }
  const kit = { ...userMode, modules: join(kernel, "usr/lib/uml/modules"), tools };
  if (!needsGate) return kit;
  const variables = { KERNEL: kernel, TOOLS: await unpack(["flex", "bison"], "Downloading the build tools") };
  const what = "Building modules of nftables and WireGuard from the kernel source (a few minutes)";
  const gate = await part({ name: `gate-${digestOf(GATE_SCRIPT)}`, what, script: GATE_SCRIPT, variables }, progress);
  return { ...kit, modules: join(gate, "lib/modules") };
}

/** How user-mode Linux runs here. @returns null for QEMU: MUSTER_LAB_KERNEL asks for it, or nothing else boots */
async function chooseUserMode(kernel: string, progress?: Progress): Promise<Pick<Kit, "kernel" | "preload"> | null> {
  const chosen = process.env["MUSTER_LAB_KERNEL"] ?? "";
  if (!["", "uml", "qemu"].includes(chosen)) throw invalid("MUSTER_LAB_KERNEL", "it must be uml or qemu");
  if (chosen === "qemu") return null;
  if (await boots(kernel)) return { kernel };
  // Without a compiler, QEMU remains.
  const preload = await prepareRegisterLibrary(progress).catch(() => null);
  if (preload !== null && (await boots(kernel, preload))) return { kernel, preload };
  if (chosen === "uml") return { kernel };
  progress?.("User-mode Linux does not boot on this machine. The hosts run in QEMU, which is slower without KVM.");
  return null;
}

/** Whether this user-mode Linux gets as far as the output of its first process. @param preload for LD_PRELOAD */
export async function boots(kernel: string, preload = ""): Promise<boolean> {
  const child = spawn("bash", ["-c", PROBE_SCRIPT, "-", kernel, preload], {
    detached: true,
    stdio: ["ignore", "pipe", "pipe"],
    env: { PATH: SYSTEM_PATH, TMPDIR: "/dev/shm" },
  });
  const result = await collect(child, { timeoutMs: PROBE_LIMIT_MS }).catch(() => null);
  return /^booted\b/m.test(result?.stdout ?? "");
}
