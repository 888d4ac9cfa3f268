import { constants } from "node:os";
import { Option } from "commander";
import type { Command as Program } from "commander";
import type { KernelOptions } from "../../../lab/kernel/options.ts";
import type { LabHost } from "../../../lab/lab.ts";
import type { DebianRelease } from "../../../lab/whole/image.ts";
import { invalid } from "../../../model/errors.ts";
import { PROFILES } from "../../../model/heartbeat.ts";
import { muster } from "../../../model/text/quote.ts";
import { formCluster } from "../../lab-cluster.ts";
import { data, json, table, printNote } from "../../output.ts";
import { common, open, scaled, statusText, viewOf, whole } from "./common.ts";
import type { LabCommandOptions } from "./common.ts";
import { cableCommands, diskCommands, powerCommands } from "./faults.ts";
import { labNlbCommand } from "./nlb.ts";

interface UpOptions extends LabCommandOptions {
  readonly nodes: string;
  readonly names?: string;
  /** The former name of --names. */
  readonly hosts?: string;
  readonly networks: string;
  readonly stateSize?: string;
  readonly directory?: string;
  readonly profile?: string;
  readonly kernel?: boolean;
  readonly whole?: boolean;
  readonly debian?: DebianRelease;
  readonly memory?: string;
  readonly storage?: "iscsi" | "ceph" | "drbd";
  readonly disks?: string;
  readonly domain?: boolean;
  readonly ownRoot?: boolean;
  readonly ownClocks?: boolean;
  readonly package?: string;
  readonly cluster: boolean;
  readonly systemd: boolean;
}

const SIZE = /^(\d+)(|[kmg])b?$/;
const NETWORKS_MAX = 8;
const SIGNAL_EXIT_BASE = 128;

export function labCommands(program: Program): void {
  const lab = program.command("lab").description("virtual hosts on this machine for testing failures (needs root)");

  upCommand(lab);
  labNlbCommand(lab);

  common(lab.command("down").description("stop and delete a lab")).action(async (options: LabCommandOptions) => {
    await (await open(options)).down();
    if (options.json) json({ name: options.name, down: true });
    else printNote(`The lab '${options.name}' is gone.`);
  });

  listCommand(lab);
  common(lab.command("status").description("show the hosts, cuts and cables of a lab")).action(
    async (options: LabCommandOptions) => {
      const view = await viewOf(await open(options));
      if (options.json) json(view);
      else data(statusText(view));
    },
  );

  cableCommands(lab);
  diskCommands(lab);
  powerCommands(lab);

  lab
    .command("run")
    .argument("<host>")
    .argument("<command...>", "the program, after --")
    .description("run a program in a host, and return its exit code")
    .option("--name <name>", "the lab", "lab")
    .action(async (host: string, args: string[], options: LabCommandOptions) =>
      inside((await open(options)).host(host), args),
    );

  lab
    .command("shell")
    .argument("<host>")
    .description("open a shell in a host")
    .option("--name <name>", "the lab", "lab")
    .action(async (host: string, options: LabCommandOptions) =>
      inside((await open(options)).host(host), ["sh", "-c", "command -v bash >/dev/null && exec bash || exec sh"]),
    );
}

function upCommand(lab: Program): void {
  common(lab.command("up").description("create a lab, start its hosts and form a cluster"))
    .option("--nodes <count>", "how many hosts: n1, n2, …", "3")
    .option("--names <names>", "their names instead, comma-separated")
    .addOption(new Option("--hosts <names>").hideHelp())
    .option("--networks <count>", "how many networks: net0, for clients as well, net1, …", "2")
    .option("--state-size <size>", "limit of each host's state, as 64M; default: the disk's")
    .option(
      "--directory <dir>",
      "keep the hosts' state there while the lab lives; default: in /run, or in the cache with --whole",
    )
    .addOption(
      new Option("--profile <profile>", "of the cluster; default: standard, or slow with --kernel or --whole").choices(
        Object.keys(PROFILES),
      ),
    )
    .option("--kernel", "each host boots its own kernel (user-mode Linux), without systemd")
    .addOption(
      new Option("--whole", "each host boots a complete Debian, and installs Muster's packages with apt").conflicts([
        "ownRoot",
        "systemd",
      ]),
    )
    .addOption(new Option("--debian <release>", "with --whole; default: 13").choices(["12", "13"]))
    .option("--memory <size>", "of each host with its own kernel; default: 1G, or 2G with --whole")
    .addOption(
      new Option(
        "--storage <kind>",
        "iSCSI disks with two paths, Ceph, or disks in each host for DRBD; implies --kernel",
      )
        .choices(["iscsi", "ceph", "drbd"])
        .implies({ kernel: true }),
    )
    .option("--disks <sizes>", "the disks for iscsi or drbd, as 1G,512M; default: 1G")
    .option("--domain", "add the host dc: Samba as the controller of the Active Directory domain lab.test")
    .option("--own-root", "each host has its own root file system with Muster's Debian package, and can reboot")
    .option("--package <file>", "that package; default: the installed one, or this clone's with --whole")
    .option("--own-clocks", "each host has a monotonic clock that pause --machine can stop; needs a C compiler")
    .option("--no-cluster", "start the hosts without forming a cluster")
    .option("--no-systemd", "start the hosts without systemd, even where this machine allows it")
    .action((options: UpOptions) => up(options));
}

function listCommand(lab: Program): void {
  lab
    .command("list")
    .description("list the labs of this machine")
    .option("--json", "print JSON")
    .action(async (options: { readonly json?: boolean }) => {
      const { Lab } = await import("../../../lab/lab.ts");
      const labs = (await Lab.list()).map((found) => ({
        name: found.name,
        whole: found.hasSwitch,
        hosts: found.hosts.length,
        on: found.hosts.filter((host) => host.isOn).length,
        createdAtMs: found.createdAtMs,
      }));
      if (options.json) json(labs);
      else if (labs.length === 0) printNote("There is no lab on this machine.");
      else
        data(
          table(
            ["NAME", "HOSTS", "ON", "SINCE"],
            labs.map((found) => [
              found.name,
              String(found.hosts),
              found.whole ? String(found.on) : "its switch is gone",
              new Date(found.createdAtMs).toISOString(),
            ]),
          ),
        );
    });
}

async function up(options: UpOptions): Promise<void> {
  const { Lab } = await import("../../../lab/lab.ts");
  const { standardNetworks } = await import("../../../lab/plan.ts");
  const { whyNoSystemd } = await import("../../../lab/systemd.ts");
  const kernel = kernelOf(options);
  const wantsSystemd = options.systemd && kernel === undefined;
  const obstacle = wantsSystemd ? whyNoSystemd() : null;
  const hasOwnRoots = options.ownRoot === true || (options.package !== undefined && options.whole !== true);
  if (hasOwnRoots && obstacle !== null) throw invalid("--own-root", `it needs systemd: ${obstacle}`);
  const names = options.names ?? options.hosts;
  const made = await Lab.up({
    name: options.name,
    hosts: names === undefined ? whole("--nodes", options.nodes) : names.split(",").map((name) => name.trim()),
    networks: standardNetworks(Math.min(whole("--networks", options.networks), NETWORKS_MAX + 1)),
    stateBytesMax: options.stateSize === undefined ? null : scaled("--state-size", options.stateSize, SIZE),
    directory: options.directory ?? null,
    hasSystemd: wantsSystemd && obstacle === null,
    ownRoot: hasOwnRoots ? { packageFile: options.package } : undefined,
    hasOwnClocks: options.ownClocks === true,
    hasDomain: options.domain === true,
    kernel,
  });
  if (obstacle !== null) printNote(`The hosts run without systemd, so roles cannot use --unit: ${obstacle}.`);
  try {
    if (options.cluster) await formCluster(made, options.profile ?? (kernel === undefined ? "standard" : "slow"));
  } catch (error) {
    await made.down();
    throw error;
  }
  const view = await viewOf(made);
  if (options.json) {
    json(view);
    return;
  }
  const which = made.name === "lab" ? [] : ["--name", made.name];
  const host = made.hosts[0]!.name;
  data(statusText(view));
  printNote(
    `\nTry:\n  ${muster`lab shell ${host} ${which}`}\n  ${muster`lab cut ${host} ${which}`}\n  ` +
      muster`lab down ${which}`,
  );
}

function kernelOf(options: UpOptions): KernelOptions | undefined {
  const { kernel = false, whole: isWhole = false, debian, memory, storage, disks } = options;
  const hasDisks = storage === "iscsi" || storage === "drbd";
  if (disks !== undefined && !hasDisks) throw invalid("--disks", "it needs --storage iscsi or drbd");
  if (debian !== undefined && !isWhole) throw invalid("--debian", "it needs --whole");
  if (memory !== undefined && !kernel && !isWhole) throw invalid("--memory", "it needs --kernel or --whole");
  if (!kernel && !isWhole) return undefined;
  const sizes = hasDisks ? (disks ?? "1G").split(",") : [];
  return {
    storage,
    disks: sizes.map((size) => scaled("--disks", size.trim(), SIZE)),
    memoryMb: memory === undefined ? undefined : scaled("--memory", memory, SIZE) / 1024 ** 2,
    whole: isWhole ? { release: debian, packageFile: options.package } : undefined,
    needsGate: true,
    progress: printNote,
  };
}

/** Runs with this terminal until the program exits; its exit code becomes this command's. */
async function inside(host: LabHost, args: readonly string[]): Promise<void> {
  const child = host.spawn(args, { stdio: "inherit" });
  if (host.isPaused) printNote(`The host '${host.name}' is paused: the program starts when it is resumed.`);
  // The terminal sends its signals to the program as well; this command must outlive it.
  process.on("SIGINT", () => {});
  for (const signal of ["SIGTERM", "SIGHUP"] as const) process.on(signal, () => child.kill(signal));
  process.exitCode = await new Promise<number>((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", (code, signal) => resolve(code ?? SIGNAL_EXIT_BASE + constants.signals[signal!]));
  });
}
