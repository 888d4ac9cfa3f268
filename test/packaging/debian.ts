import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { chmodSync, copyFileSync, existsSync, lstatSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/**
 * Fresh systems of Debian in directories. Everything is run in namespaces of its own (mounts, processes, and the
 * network where none is needed), which end with it.
 */

// Of the suites: what is installed keeps its compiled code where the package specifies.
delete process.env["NODE_COMPILE_CACHE"];

const project = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
export const CODENAMES = ["bookworm", "trixie"];
/** It takes about a minute; a machine that has other things to do may take its time. */
export const LIMIT_MS = 600_000;

export function isInstalled(program: string): boolean {
  return spawnSync("sh", ["-c", `command -v ${program}`], { stdio: "ignore" }).status === 0;
}

/** The mirror of Debian that this machine uses; null = none. */
function findMirror(): string | null {
  const args = ["indextargets", "--format", "$(REPO_URI)", "Created-By: Packages", "Label: Debian"];
  return spawnSync("apt-get", args, { encoding: "utf8" }).stdout.split("\n")[0] || null;
}

const mirror = process.getuid?.() === 0 && isInstalled("apt-get") ? findMirror() : null;
/** Why these tests cannot run here; false = they can. */
export const reason =
  process.getuid?.() !== 0
    ? "only root can make a root directory of Debian"
    : !isInstalled("mmdebstrap") || !isInstalled("dpkg-deb")
      ? "mmdebstrap is not installed"
      : mirror === null
        ? "apt of this machine knows no mirror of Debian"
        : process.arch !== "x64"
          ? "it is a package for amd64"
          : false;

export interface Outcome {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** That of this machine, or one that has a single address. */
type Network = "machine" | "own";

export interface System {
  /** Runs a shell script in it. */
  inside(this: void, script: string, network?: Network): Promise<Outcome>;
  succeedInside(this: void, script: string, network?: Network): Promise<Outcome>;
  /** Runs the body with a function that runs programs in one set of namespaces, so that their children stay. */
  whileUp(this: void, body: (run: (...args: string[]) => Promise<Outcome>) => Promise<void>): Promise<void>;
  has(this: void, path: string): boolean;
  /** Whether a unit starts at boot. */
  wanted(this: void, unit: string): boolean;
}

/** Builds all packages, uncompressed. @param args for build-deb.ts */
export async function buildPackages(directory: string, ...args: readonly string[]): Promise<void> {
  // apt reads packages as a user of its own.
  chmodSync(directory, 0o755);
  await (built ??= succeed("npm", ["run", "build"]));
  const build = [`TMPDIR=${directory}`, process.execPath, join(project, "scripts/build-deb.ts"), "--skip-build"];
  await succeed("env", [...build, "--compression", "none", "--output", directory, ...args]);
}

let built = process.env["MUSTER_BUILT"] === undefined ? undefined : Promise.resolve();

/** Installs a minimal Debian, in which packages start no services. */
export async function makeRoot(codename: string, root: string): Promise<void> {
  // Lists of packages stay: the dependencies are fetched by them.
  await succeed("unshare", [
    "--mount",
    "--pid",
    "--fork",
    "--kill-child",
    "mmdebstrap",
    "--quiet",
    "--mode=root",
    "--format=directory",
    "--variant=minbase",
    "--skip=cleanup/apt/lists",
    "--dpkgopt=force-unsafe-io",
    codename,
    root,
    mirror!,
  ]);
  writeFileSync(join(root, "usr/sbin/policy-rc.d"), "#!/bin/sh\nexit 101\n", { mode: 0o755 });
  if (existsSync("/etc/resolv.conf")) copyFileSync("/etc/resolv.conf", join(root, "etc/resolv.conf"));
}

/** The system that {@link makeRoot} makes in a directory. */
export function systemIn(root: string): System {
  const inside: System["inside"] = (script, network = "own") => execute("unshare", entering(root, script, network));
  const has: System["has"] = (path) => lstatSync(join(root, path), { throwIfNoEntry: false }) !== undefined;
  return {
    inside,
    has,
    wanted: (unit) => has(`/etc/systemd/system/multi-user.target.wants/${unit}`),
    async succeedInside(script, network) {
      const outcome = await inside(script, network);
      assert.equal(outcome.status, 0, `${script}\n${outcome.stdout}${outcome.stderr}`);
      return outcome;
    },
    async whileUp(body) {
      // The shell stays the first process, and reaps orphans.
      const holder = start("unshare", entering(root, "echo ready; sleep infinity & wait", "own"), 2 * LIMIT_MS);
      const closed = once(holder, "close");
      const namespaces = Object.entries({ mount: "mnt", net: "net", uts: "uts", ipc: "ipc", pid: "pid_for_children" });
      const options = namespaces.map(([option, file]) => `--${option}=/proc/${holder.pid}/ns/${file}`);
      try {
        await Promise.race([once(holder.stdout, "data"), closed]);
        await body((...args) => execute("nsenter", [...options, "--", ...args]));
      } finally {
        holder.kill("SIGKILL");
        await closed;
      }
    },
  };
}

/** The arguments of unshare. */
function entering(root: string, script: string, network: Network): string[] {
  const netns = network === "own" ? ["--net"] : [];
  const links =
    network === "own"
      ? "ip link set lo up; ip link add net0 type veth peer name net1; ip address add 192.0.2.1/24 dev net0; " +
        "ip link set net0 up; ip link set net1 up;"
      : "";
  const mounts =
    `mount --bind ${root} ${root}; mount --rbind /sys ${root}/sys; ` +
    `mount -t proc proc ${root}/proc; mount -t tmpfs tmpfs ${root}/run; mount -t tmpfs -o mode=1777 tmpfs ` +
    `${root}/dev/shm; mkdir -m 1777 ${root}/run/lock;`;
  return [
    "--mount",
    "--pid",
    "--ipc",
    "--uts",
    "--fork",
    "--kill-child",
    ...netns,
    "sh",
    "-ec",
    // A lab enters mount namespaces, which would leave a chroot.
    `hostname first; ${links} ${mounts} cd ${root}; pivot_root . .; umount --lazy .; cd /; exec sh -ec "$0"`,
    script,
  ];
}

/** Starts a program that is killed whenever this process exits, which also removes its namespaces. */
export function start(program: string, args: readonly string[], limitMs: number): ChildProcessWithoutNullStreams {
  const child = spawn("setpriv", ["--pdeathsig", "KILL", program, ...args], {
    cwd: project,
    timeout: limitMs,
    killSignal: "SIGKILL",
    env: { ...process.env, LC_ALL: "C.UTF-8", DEBIAN_FRONTEND: "noninteractive", SOURCE_DATE_EPOCH: "1767225600" },
  });
  child.stdin.end();
  return child;
}

export function execute(program: string, args: readonly string[]): Promise<Outcome> {
  const child = start(program, args, LIMIT_MS);
  const texts = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const)
    child[name].setEncoding("utf8").on("data", (part: string) => (texts[name] += part));
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (status) => resolve({ status, ...texts }));
  });
}

export async function succeed(program: string, args: readonly string[]): Promise<void> {
  const { status, stdout, stderr } = await execute(program, args);
  if (status !== 0)
    throw new Error(
      `${program} ${args.join(" ")} ended with ${status}: ${stdout.slice(-2_000)}${stderr.slice(-2_000)}`,
    );
}
