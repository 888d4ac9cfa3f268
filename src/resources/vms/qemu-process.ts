import { chmodSync, chownSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { qemuArguments } from "../../drivers/qemu/arguments.ts";
import type { Launch } from "../../drivers/qemu/arguments.ts";
import { QEMU_PROGRAM, qemuCapabilities, qemuPath } from "../../drivers/qemu/capabilities.ts";
import type { OpenedFile } from "../../drivers/qemu/devices.ts";
import { prepareAccess } from "../../drivers/qemu/disk-access.ts";
import type { DiskAccess } from "../../drivers/qemu/disk-access.ts";
import { afterImageLock } from "../../drivers/qemu/image-lock.ts";
import { keyFiles } from "../../drivers/qemu/migration.ts";
import type { Pins } from "../../drivers/qemu/pins.ts";
import { Qmp } from "../../drivers/qemu/qmp.ts";
import { tapTable } from "../../drivers/qemu/tap-rules.ts";
import { pinFiles, requireSingleFiles } from "../../drivers/qemu/vm-files.ts";
import { bootOrderOf } from "../../model/vms/live-changes.ts";
import { vmSockets, vmValue } from "../../model/vms/spec.ts";
import type { VmSpec } from "../../model/vms/spec.ts";
import { describeExit } from "../../monitor/resource-type.ts";
import type { ResourceContext, RoleProcess } from "../../monitor/resource-type.ts";
import { withinMs } from "../../platform/clock.ts";
import { SYSTEM_PATH } from "../../platform/executables.ts";
import { runTool } from "../../platform/run.ts";
import { removeTreeSync } from "../../platform/safe-files.ts";
import type { Degradations } from "./degradations.ts";
import { Tpm } from "./tpm.ts";
import { CLAIMS, vmUser } from "./vm-user.ts";
import type { VmUser } from "./vm-user.ts";

/** PendingTimeout normally aborts a start sooner. */
const START_LIMIT_MS = 600_000;
/** After QEMU has closed its sockets, its exit follows at once. */
const EXIT_NEWS_MS = 1_000;
const REMOVAL_LIMIT_MS = 30_000;
/** QEMU repeats the option that an error is about, which can be long. */
export const ERROR_LINE = new RegExp(String.raw`^${QEMU_PROGRAM}: (?:-\w+ \{.*\}: )?(?<reason>.*)`);

/** One QEMU, in the role's process tree. */
export class QemuProcess {
  /** The VM's current hardware. Its devices can change while it runs. */
  spec: VmSpec;
  /** The hardware that the VM was started with. */
  readonly bootOrder: readonly string[];
  readonly qmp: Qmp;
  readonly hasKvm: boolean;
  readonly user: VmUser;
  /** Resolves, with a clause, when it has exited. */
  readonly exited: Promise<string>;
  readonly log: (text: string) => void;
  readonly #process: RoleProcess;

  private constructor(
    parts: Pick<QemuProcess, "spec" | "bootOrder" | "qmp" | "hasKvm" | "user" | "exited" | "log">,
    child: RoleProcess,
  ) {
    this.spec = parts.spec;
    this.bootOrder = parts.bootOrder;
    this.qmp = parts.qmp;
    this.hasKvm = parts.hasKvm;
    this.user = parts.user;
    this.exited = parts.exited;
    this.log = parts.log;
    this.#process = child;
  }

  /**
   * Starts QEMU with a paused guest, whose network adapters are not connected yet.
   *
   * @param incoming as for `-incoming`; null = the guest will boot
   * @param onTpm gets the machine's TPM, which must be closed even if the start fails
   * @throws Error with QEMU's reason
   */
  static async start(
    context: ResourceContext,
    spec: VmSpec,
    incoming: string | null,
    { pins, problems, onTpm }: { pins: Pins; problems: Degradations; onTpm: (tpm: Tpm) => void },
  ): Promise<QemuProcess> {
    const removal = { command: "sh", words: removalArguments(spec), environment: { PATH: SYSTEM_PATH } };
    context.noteRemainder({ ...removal, limitMs: REMOVAL_LIMIT_MS, goodCodes: [0] });
    const [{ version, hasKvm }, user, files] = await Promise.all([
      qemuCapabilities(),
      vmUser(spec.uuid),
      pinFiles(pins, spec),
    ]);
    const opener = { userId: user.userId, locksAtOnce: incoming === null };
    const accesses = new Map<string, DiskAccess>();
    for (const disk of spec.disks.filter(({ kind }) => kind === "file"))
      accesses.set(disk.source, await prepareAccess(pins, disk, files.get(disk.source)!, opener));
    const fileOf = (path: string): OpenedFile => accesses.get(path)?.file ?? files.get(path)!;
    const sockets = vmSockets(spec.uuid);
    createRunDirectory(sockets.directory, user);
    if (spec.hasTpm === true) onTpm(await Tpm.start(context, { spec, user, pins, problems }, incoming === null));
    const bootOrder = bootOrderOf(spec, vmValue(context.values, "BootOrder") as readonly string[]);
    const chap = writeChapSecrets(context, sockets.directory);
    const args = qemuArguments(spec, {
      name: context.groupName,
      version,
      hasKvm,
      user,
      fileOf,
      incoming,
      bootOrder,
      chap,
    });
    const { child, exited, qmp } = await afterImageLock(
      () => launch(context, args, sockets.monitor, pins),
      context.signal,
    );
    void exited.then(() => qmp.close());
    await requireSingleFiles(qmp, spec.disks);
    const log = (text: string): void => context.log(text);
    for (const { limitation, complete } of accesses.values()) {
      await complete();
      if (limitation !== null) log(limitation);
    }
    return new QemuProcess({ spec, bootOrder, qmp, hasKvm, user, exited, log }, child);
  }

  get processId(): number {
    return this.#process.processId;
  }

  /** The reason for an error of QMP, which is QEMU's exit if it has exited. */
  explain(error: unknown): Promise<string> {
    return withinMs(this.exited, EXIT_NEWS_MS, (error as Error).message);
  }

  /** Stores the key of a migration where QEMU can read it, or with null removes it. @returns the directory */
  setKey(key: string | null): string {
    const { directory } = vmSockets(this.spec.uuid);
    for (const [name, content] of Object.entries(keyFiles(key ?? ""))) {
      const path = `${directory}/${name}`;
      rmSync(path, { force: true });
      if (key === null) continue;
      writeFileSync(path, content, { mode: 0o400 });
      chownSync(path, this.user.userId, this.user.groupId);
    }
    return directory;
  }

  /** @returns whether QEMU has exited in order, with all its writes finished */
  async quit(limitMs: number): Promise<boolean> {
    // QEMU may exit before it answers.
    this.qmp.execute("quit").catch(() => undefined);
    return (await withinMs(this.#process.exited, limitMs, null))?.code === 0;
  }
}

/** @param monitor the path of the socket for QMP @throws Error with QEMU's reason */
async function launch(context: ResourceContext, args: readonly string[], monitor: string, pins: Pins) {
  // With this mask only root can connect to the sockets, and so one guest's QEMU cannot control another's.
  const child = context.spawn("/bin/sh", ["-c", 'umask 077; exec "$0" "$@"', qemuPath(), ...args], {
    main: true,
    isBare: true,
    currentDirectory: "/",
    environment: { PATH: SYSTEM_PATH },
  });
  const gone = new AbortController();
  const exited = child.exited.then((exit) => {
    gone.abort();
    const reason = context.lastOutputLine(ERROR_LINE);
    return `QEMU ${describeExit(exit.code, exit.signal)}${reason === null ? "" : `: ${pins.withNames(reason)}`}`;
  });
  const qmp = await Qmp.connect(monitor, START_LIMIT_MS, gone.signal).catch(async (error: Error) => {
    throw new Error(await withinMs(exited, EXIT_NEWS_MS, error.message));
  });
  return { child, exited, qmp };
}

/** It also runs if the monitor is killed. None of these could harm another copy, so it never keeps the role here. */
const REMOVAL = `rm -rf --one-file-system "$1"; find "$2" -lname "$3" -delete
timeout 10 nft "add table $4; delete table $4"; exit 0`;

function removalArguments({ uuid }: VmSpec): string[] {
  return ["-c", REMOVAL, "sh", vmSockets(uuid).directory, CLAIMS, uuid, tapTable(uuid)];
}

/** Removes the sockets, the claim to its user id and the filter of a VM whose QEMU has exited. */
export async function removeFromNode(context: ResourceContext, spec: VmSpec): Promise<void> {
  await runTool("sh", removalArguments(spec), REMOVAL_LIMIT_MS);
  context.noteRemainder(null);
}

/** QEMU reads them while it is still root. */
function writeChapSecrets({ chapLogins = [] }: ResourceContext, directory: string): Launch["chap"] {
  return new Map(
    chapLogins.map(({ disk, user, secret }, at) => {
      const file = `${directory}/chap-${at}`;
      writeFileSync(file, secret, { mode: 0o400 });
      return [disk, { user, file }];
    }),
  );
}

function createRunDirectory(directory: string, { groupId }: VmUser): void {
  removeTreeSync(directory);
  mkdirSync(directory, { recursive: true });
  chmodSync(dirname(directory), 0o711);
  chownSync(directory, 0, groupId);
  chmodSync(directory, 0o710);
}
