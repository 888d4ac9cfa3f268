import { once } from "node:events";
import { configure, describeTransfer, DoesNotConverge, listen, runState } from "../../drivers/qemu/migration.ts";
import { announce, takeBack, tcpUri, transfer, wake } from "../../drivers/qemu/migration.ts";
import type { MigrationInfo } from "../../drivers/qemu/migration.ts";
import { Pins } from "../../drivers/qemu/pins.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { hardwareValues } from "../../model/roles/vm-plans.ts";
import { muster } from "../../model/text/quote.ts";
import { withLiveChanges } from "../../model/vms/live-changes.ts";
import type { StopMode } from "../../model/vms/migrations.ts";
import { diskMoveOf, vmSpecOf, vmValue, whyLocked } from "../../model/vms/spec.ts";
import type { VmSpec } from "../../model/vms/spec.ts";
import type { Health, Receiving, ResourceContext, Sending } from "../../monitor/resource-type.ts";
import { monotonicMs, PollLimit, pollUntil, sleepMs } from "../../platform/clock.ts";
import { runTool } from "../../platform/run.ts";
import { CephWatch } from "./ceph-watch.ts";
import { Degradations } from "./degradations.ts";
import { Devices } from "./devices.ts";
import { DiskMover } from "./disk-mover.ts";
import { GuestWatch } from "./guest-watch.ts";
import { ImageClaims } from "./image-claims.ts";
import { QemuProcess, removeFromNode } from "./qemu-process.ts";
import { checkProof, offerProof, withdrawProof } from "./same-files.ts";
import type { FileProof } from "./same-files.ts";
import { generationOf, memoOf, savedHardware } from "./saved-hardware.ts";
import { createVariables, discardAdvice, memorySocket, publishSavedState, readMemory } from "./state-directory.ts";
import { readSavedState, removeSavedState, whyNoSpace, writeMemory } from "./state-directory.ts";
import { TapFilter } from "./tap-filter.ts";
import { connectTap } from "./taps.ts";
import { hardwareOf, whyDifferent } from "./ticket.ts";
import type { Ticket } from "./ticket.ts";
import type { Tpm } from "./tpm.ts";
import { whyNotNow } from "./why-not-here.ts";

/** By the value of OfflineAction. */
const STOP_MODES: readonly StopMode[] = ["turnOff", "save", "shutDown", "shutDown"];
const WITHIN_PENDING_TIMEOUT = 2;
/** A guest that boots ignores the power button. */
const POWER_BUTTON_MS = 2_000;
const POLL_MS = 50;
const LOADED_LIMIT_MS = 60_000;
/** `cont` opens the disks for writing, which waits for a volume that is paused. */
const CONTINUE_LIMIT_MS = 120_000;
const SAVE_STALL_MAX_MS = 3_600_000;
const QUIT_LIMIT_MS = 10_000;
/** The guest may wait for this copy to be gone. */
const PAUSED_QUIT_LIMIT_MS = 2_000;
const TOOL_LIMIT_MS = 5_000;
const NOT_RUNNING = "the guest has stopped";
/** The guest is paused while it waits for this. */
const TPM_STORE_MS = 5_000;

interface Running {
  readonly qemu: QemuProcess;
  readonly watch: GuestWatch;
  readonly devices: Devices;
  readonly mover: DiskMover;
}

/** One copy of a virtual machine on this node, from the start of its QEMU to the exit. */
export class Vm {
  readonly #context: ResourceContext;
  /** The hardware that it starts with. */
  #spec: VmSpec;
  #claims: ImageClaims | null = null;
  #running: Running | null = null;
  #tpm: Tpm | null = null;
  #proof: FileProof | undefined;
  readonly #ceph: CephWatch;
  #filter: TapFilter | null = null;
  /** "waiting" = it has never run here. "sent" = another node has its state, and only the core may continue it. */
  #phase: "waiting" | "running" | "sent" = "waiting";
  #isStopping = false;
  /** QEMU has exited in order. */
  #hasQuit = false;
  #lacksSpace = false;
  /** Resolves when the guest is paused with its memory written, or with the reason why it runs again. */
  #saving: Promise<string | null> | null = null;
  /** The next start will find the guest's memory. */
  isSaved = false;

  constructor(context: ResourceContext) {
    this.#context = context;
    this.#spec = vmSpecOf(context.values);
    this.#ceph = new CephWatch(context);
  }

  /** Boots the guest, or restores it if it was saved. Former copies are fenced from its RBD images first. */
  async start(): Promise<void> {
    const context = this.#context;
    const locked = whyLocked(context.resource.name, context.values);
    if (locked !== null) throw new Error(locked);
    if (diskMoveOf(context.values) !== null) throw new Error("the move of a disk has no outcome yet");
    const isSaved = await Pins.with(context.signal, async (pins) => {
      const saved = await this.#findSavedHardware(pins);
      if (saved === null && context.savedOn !== null) throw this.#withoutSavedState(context.savedOn);
      this.#spec = saved ?? this.#spec;
      const claims = await this.#prepare();
      await Promise.all([createVariables(context, pins, this.#spec), claims.all("fenceOthers")]);
      const qemu = await (saved === null ? this.#launch(pins, null) : this.#launchSaved(pins));
      await claims.all("record");
      if (saved !== null) await this.#restore(pins, qemu);
      return saved !== null;
    });
    context.mayStart();
    await this.#continue(isSaved);
  }

  /** Starts a copy that waits for the guest. @returns the ticket */
  async receive({ address, key }: Receiving): Promise<string> {
    const claims = await this.#prepare();
    const launching = Pins.with(this.#context.signal, (pins) => this.#launch(pins, "defer"));
    const [qemu] = await Promise.all([launching, claims.all("join")]);
    await claims.all("record");
    await configure(qemu.qmp, { directory: qemu.setKey(key), endpoint: "server" });
    const hardware = await hardwareOf(qemu);
    const files = (this.#proof = await offerProof(qemu, this.#context.signal));
    return JSON.stringify({ address, port: await listen(qemu.qmp, address), hardware, files } satisfies Ticket);
  }

  /** As `Migration.send`. */
  async send({ ticket, key, signal, progress }: Sending): Promise<string> {
    const { qemu, watch } = this.#running!;
    const { values, groupName } = this.#context;
    const target = JSON.parse(ticket) as Ticket;
    await this.#settleDevices("the guest is being migrated");
    const difference = whyDifferent(await hardwareOf(qemu), target.hardware, groupName);
    if (difference !== null) throw new Error(difference);
    await checkProof(qemu, target.files, signal);
    const state = await wake(qemu.qmp);
    if (state !== "running" || watch.hasFailed) throw new Error(`the guest does not run (QEMU's state is ${state})`);
    watch.deactivate();
    try {
      await watch.thaw();
      await configure(qemu.qmp, { directory: qemu.setKey(key), endpoint: "client" });
      const info = await transfer(qemu.qmp, {
        uri: tcpUri(target.address, target.port),
        processId: qemu.processId,
        downtimeMs: Number(vmValue(values, "MigrationDowntime")),
        bandwidthMibPerS: Number(vmValue(values, "MigrationBandwidth")),
        signal,
        progress,
      });
      // A store that arrived later would replace a newer one of the target.
      if ((await this.#tpm?.deactivate(TPM_STORE_MS)) === false) throw new Error("its StateDirectory does not answer");
      this.#phase = "sent";
      return describeTransfer(info);
    } catch (error) {
      await this.#takeBack(target);
      throw error instanceof DoesNotConverge ? this.#withAdvice(error) : error;
    } finally {
      qemu.setKey(null);
    }
  }

  /** Lets a copy run that has received or sent the guest. */
  async resume(): Promise<void> {
    const { qemu } = this.#running!;
    if (this.#phase === "waiting") await this.#untilLoaded(qemu);
    await this.#continue(true);
    qemu.setKey(null);
    this.#withdrawProof();
  }

  #withdrawProof(): void {
    if (this.#proof !== undefined) withdrawProof(this.#spec, this.#proof);
    this.#proof = undefined;
  }

  /** Failures of QEMU and the guest are signalled, because they may take longer to answer than a check has. */
  check(withServices: boolean): Health {
    if (this.#running === null) return true;
    const { qemu, watch, devices, mover } = this.#running;
    watch.check(withServices);
    this.#ceph.check(qemu.spec);
    this.#filter?.refresh();
    this.#tpm?.check();
    mover.follow();
    if (withServices || this.#lacksSpace) void this.#checkSpace();
    const health = devices.check(withServices);
    const { silence } = watch;
    return health !== true ? health : silence === null || { reason: silence, isWarning: true };
  }

  async #checkSpace(): Promise<string | null> {
    const problem = await whyNoSpace(this.#spec);
    if (this.#lacksSpace || problem !== null) this.#context.setSaveProblem(problem);
    this.#lacksSpace = problem !== null;
    return problem;
  }

  /** The configuration has changed. Returns at once. */
  follow(): void {
    void this.#running?.devices.follow();
    this.#running?.mover.follow();
  }

  /** Before the hardware is compared or recorded. @param why a move of a disk is given up, as a clause */
  async #settleDevices(why: string): Promise<void> {
    const { devices, mover } = this.#running!;
    await mover.giveUp(why);
    await devices.follow();
    // One may have begun meanwhile.
    await mover.giveUp(why);
  }

  /** As `Migration.save`. */
  async saveOrContinue(): Promise<string | null> {
    const { qemu, watch } = this.#running!;
    if (this.#phase !== "running" || watch.hasFailed) return null;
    await this.#settleDevices("the guest is being saved");
    if (watch.hasFailed) return null;
    const lack = await this.#checkSpace();
    if (lack !== null || this.#isStopping) return lack;
    watch.deactivate();
    const problem = await (this.#saving = this.#writeState(qemu));
    if (problem === null || this.#isStopping) return problem;
    this.#saving = null;
    this.#context.log(`the guest cannot be saved, and keeps running: ${problem}`);
    watch.activate(true);
    return problem;
  }

  /**
   * Stops the guest by the stop mode or OfflineAction. A copy that is paused for a migration only exits. That releases
   * the locks of its RBD images, for which the other copy would wait 30 s after a kill.
   */
  async stop(): Promise<void> {
    if (this.#running === null) return;
    const { qemu, watch, devices, mover } = this.#running;
    this.#isStopping = true;
    await mover.giveUp("the guest is being stopped");
    watch.deactivate();
    await devices.settled();
    if (!watch.hasFailed) await watch.thaw();
    if (this.#phase === "running" && !watch.hasFailed) {
      const configured = STOP_MODES[Number(vmValue(this.#context.values, "OfflineAction"))]!;
      const mode =
        this.#context.stopMode ?? (configured === "save" && watch.hasFailedService ? "shutDown" : configured);
      // A guest whose memory is being written is paused, and could not shut down.
      if (mode === "save" || (this.#saving !== null && mode !== "turnOff")) await this.#save(qemu);
      if (mode !== "turnOff" && !this.isSaved) await this.#shutDown(qemu);
    }
    await this.#tpm?.deactivate(QUIT_LIMIT_MS);
    this.#hasQuit = await qemu.quit(this.#phase === "running" ? QUIT_LIMIT_MS : PAUSED_QUIT_LIMIT_MS);
  }

  /** When QEMU has exited. */
  async clear(): Promise<null> {
    this.#tpm?.close();
    this.#withdrawProof();
    if (this.#hasQuit || this.#phase !== "running") this.#claims?.forget();
    await this.#filter?.close();
    await removeFromNode(this.#context, this.#spec);
    return null;
  }

  async #prepare(): Promise<ImageClaims> {
    const problem = await whyNotNow(this.#spec);
    if (problem !== null) throw new Error(problem);
    return (this.#claims = new ImageClaims(this.#context, this.#spec.disks));
  }

  async #launch(pins: Pins, incoming: string | null): Promise<QemuProcess> {
    const context = this.#context;
    const spec = this.#spec;
    const problems = new Degradations(this.#context);
    const qemu = await QemuProcess.start(context, spec, incoming, {
      pins,
      problems,
      onTpm: (tpm) => (this.#tpm = tpm),
    });
    const filter = (this.#filter = new TapFilter(context, spec));
    await filter.open();
    for (const network of spec.networks) await connectTap(spec, network);
    const parts = { qemu, watch: await GuestWatch.open(context, qemu), filter, claims: this.#claims!, problems };
    const devices = new Devices(context, parts);
    this.#running = { ...parts, devices, mover: new DiskMover(context, parts, devices) };
    void qemu.exited.then((reason) => {
      if (!this.#isStopping) this.#context.signalFailure({ reason, isFinal: true });
    });
    return qemu;
  }

  /** The configuration may no longer have the file that is missing, so the error names the saved state. */
  #launchSaved(pins: Pins): Promise<QemuProcess> {
    return this.#launch(pins, `unix:${memorySocket(this.#spec)}`).catch((error: Error) => {
      const advice = discardAdvice(this.#spec.stateDirectory!);
      throw new Error(`the saved state cannot be restored: ${error.message}. ${advice}`, { cause: error });
    });
  }

  async #continue(wasPaused: boolean): Promise<void> {
    const { qemu, watch } = this.#running!;
    this.#phase = "running";
    this.#tpm?.activate();
    await qemu.qmp.execute("cont", undefined, { limitMs: CONTINUE_LIMIT_MS });
    this.#context.setMemo(memoOf(this.#context.startGeneration, qemu.spec));
    if (wasPaused) announce(qemu.qmp);
    watch.activate(wasPaused);
    void this.#checkSpace();
  }

  /** The same path may lead to another file here, such as a copy that was made by hand. */
  #withoutSavedState(node: string): Error {
    const name = this.#context.groupName;
    return new Error(
      `the state that ${node} has saved is not in ${this.#spec.stateDirectory} here, so the disks may be old ` +
        `copies. To boot from them anyway: ${muster`vm stop ${name}`} && ${muster`vm start ${name}`}`,
    );
  }

  /** `cont` before the state is loaded would succeed, and let the guest run whenever the state arrives. */
  async #untilLoaded({ qmp }: QemuProcess): Promise<void> {
    const isLoaded = async () => (await qmp.execute<MigrationInfo>("query-migrate")).status === "completed";
    if (await pollUntil(isLoaded, { everyMs: 2, limitMs: LOADED_LIMIT_MS })) return;
    throw new Error("QEMU has not received the whole state of the guest");
  }

  async #takeBack({ address, port }: Ticket): Promise<void> {
    const { qemu, watch } = this.#running!;
    this.#tpm?.activate();
    try {
      // QEMU cannot interrupt its own connect or TLS handshake.
      if (!(await takeBack(qemu.qmp)))
        await runTool("ss", ["--kill", "--tcp", "dst", `[${address}]:${port}`], TOOL_LIMIT_MS).catch(() => null);
      if (!this.#isStopping) watch.activate(true);
    } catch (error) {
      const reason = `the guest did not continue after a failed migration: ${await qemu.explain(error)}`;
      this.#context.signalFailure({ reason, isFinal: true });
    }
  }

  #withAdvice({ message, neededMs }: DoesNotConverge): Error {
    const { resource, groupName } = this.#context;
    const allow = muster`resource set ${resource.name} MigrationDowntime=${Math.min(2 * neededMs, 60_000)}`;
    const quick = muster`role move ${groupName} --migration quick`;
    return new Error(`${message}. To allow that: ${allow}. To save and restore it instead: ${quick}`);
  }

  /** @returns null if the guest is to boot */
  async #findSavedHardware(pins: Pins): Promise<VmSpec | null> {
    const context = this.#context;
    const { stateDirectory } = this.#spec;
    const saved = stateDirectory === null ? null : await readSavedState(pins, stateDirectory);
    if (saved === null) return null;
    // The memo names the last copy that ran. It did not see this state if StateDirectory is not shared, or was changed.
    if ((saved.spec as VmSpec | null)?.uuid === this.#spec.uuid && generationOf(context.memo) > saved.generation) {
      context.warn("its saved state was discarded, because the guest has run since it was saved");
      await removeSavedState(context, pins, stateDirectory!);
      return null;
    }
    try {
      return savedHardware(saved.spec, this.#spec, context.memo);
    } catch (error) {
      throw new Error(`${(error as Error).message}. ${discardAdvice(stateDirectory!)}`, { cause: error });
    }
  }

  async #restore(pins: Pins, qemu: QemuProcess): Promise<void> {
    const directory = this.#spec.stateDirectory!;
    // The start fails with the better reason below.
    this.#isStopping = true;
    try {
      await readMemory(this.#context, pins, this.#spec);
      await this.#untilLoaded(qemu);
    } catch (error) {
      const reason = await qemu.explain(error);
      throw new Error(`the saved state cannot be restored: ${reason}. ${discardAdvice(directory)}`, { cause: error });
    }
    this.#isStopping = false;
    // Once the guest has written to its disks, this memory would damage them.
    await removeSavedState(this.#context, pins, directory);
    this.#context.log("the saved state is restored");
    const configured = vmSpecOf(this.#context.values);
    const saved = hardwareValues(withLiveChanges(this.#spec, configured));
    const wanted = hardwareValues(configured);
    const pending = Object.keys({ ...saved, ...wanted }).filter((name) => String(wanted[name]) !== String(saved[name]));
    // The core takes every start for one with the configured values, so it cannot list these as pending.
    if (pending.length > 0)
      this.#context.warn(
        `the guest keeps the ${pending.join(", ")} that it was saved with, until it is shut down and started again`,
      );
  }

  /** The guest runs again unless {@link isSaved} is set. */
  async #save(qemu: QemuProcess): Promise<void> {
    const context = this.#context;
    const problem = await (this.#saving ?? this.#writeState(qemu));
    if (problem === NOT_RUNNING) return;
    if (problem !== null) return context.warn(`the guest cannot be saved, and is shut down instead: ${problem}`);
    await Pins.with(context.signal, (pins) => publishSavedState(context, pins, qemu.spec.stateDirectory!));
    this.isSaved = true;
    context.log("the guest is saved");
  }

  /** Pauses the guest and writes its memory, where no start finds it yet. @returns why it runs as before, or null */
  async #writeState(qemu: QemuProcess): Promise<string | null> {
    const context = this.#context;
    const { qmp, spec } = qemu;
    if (spec.stateDirectory === null) return "it has no StateDirectory";
    await this.#running!.watch.thaw();
    if (!["running", "io-error"].includes(await wake(qmp, CONTINUE_LIMIT_MS))) return NOT_RUNNING;
    const stalled = new AbortController();
    const timer = setTimeout(() => stalled.abort(new Error("its StateDirectory does not answer")), this.#stallMs);
    const signal = AbortSignal.any([context.signal, stalled.signal]);
    const progress = (): void => void (timer.refresh(), context.progress());
    const options = { uri: `unix:${memorySocket(spec)}`, downtimeMs: 300, bandwidthMibPerS: 0, signal, progress };
    try {
      await configure(qmp, null);
      await qmp.execute("stop", undefined, { limitMs: CONTINUE_LIMIT_MS });
      await Promise.race([
        Pins.with(signal, (pins) => writeMemory(context, pins, qemu, () => transfer(qmp, options), signal)),
        once(stalled.signal, "abort").then(() => stalled.signal.throwIfAborted()),
      ]);
      return null;
    } catch (error) {
      context.signal.throwIfAborted();
      await takeBack(qmp);
      await qmp.execute("cont", undefined, { limitMs: CONTINUE_LIMIT_MS });
      return ((stalled.signal.reason ?? error) as Error).message;
    } finally {
      clearTimeout(timer);
    }
  }

  /** How long a save may make no progress. */
  get #stallMs(): number {
    const limitMs = numberPropertyOf(resourceProperties, this.#context.resource.properties, "PendingTimeout");
    return Math.min(limitMs, SAVE_STALL_MAX_MS);
  }

  /** Returns when the guest has stopped, or is late. */
  async #shutDown({ qmp }: QemuProcess): Promise<void> {
    const context = this.#context;
    const hasOwnLimit = vmValue(context.values, "OfflineAction") !== WITHIN_PENDING_TIMEOUT;
    const limitMs = hasOwnLimit ? Number(vmValue(context.values, "StopTimeout")) : Infinity;
    const limit = new PollLimit(limitMs);
    for (let pressedMs = -Infinity; (await wake(qmp, CONTINUE_LIMIT_MS)) === "running"; await sleepMs(POLL_MS)) {
      if (limit.isOver)
        return context.warn(`the guest did not shut down within ${limitMs / 1_000} s (StopTimeout), and is turned off`);
      if (monotonicMs() - pressedMs < POWER_BUTTON_MS) continue;
      pressedMs = monotonicMs();
      if (hasOwnLimit) context.progress();
      await qmp.execute("system_powerdown");
    }
    if ((await runState(qmp)) === "io-error")
      context.warn("the guest cannot shut down because it waits for its disk, and is turned off");
  }
}
