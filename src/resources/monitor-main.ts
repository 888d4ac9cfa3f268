import type { ReleaseOptions } from "../consensus/lease/thread/release.ts";
import { CallJournal, JOURNAL_DESCRIPTOR } from "../monitor/call-journal.ts";
import type { MonitorOrder, MonitorReport } from "../monitor/contract.ts";
import { MonitorExitCode } from "../monitor/exit-codes.ts";
import type { MonitorOptions } from "../monitor/options.ts";
import { forgetMonitor, noteMonitor, othersEnded } from "../monitor/processes/extra-monitors.ts";
import { Guard } from "../monitor/processes/guard.ts";
import { forgetKeptMonitor, hasKeptMonitor, readKeptMonitor } from "../monitor/processes/kept-monitor.ts";
import { CallRecord } from "../monitor/runtime/call-record.ts";
import { Monitor } from "../monitor/runtime/monitor.ts";
import { NextService } from "../monitor/runtime/next-service.ts";
import { OwnedAddresses } from "../monitor/runtime/owned-addresses.ts";
import { loadResourceTypes } from "../monitor/type-loader.ts";
import type { LoadedTypes } from "../monitor/type-loader.ts";
import { returnFreeMemory } from "../platform/free-memory.ts";
import { collectWhenCalm } from "../platform/garbage.ts";
import { preferThisProcess } from "../platform/priority.ts";
import { startProgramsWith } from "../platform/run.ts";
import { spawnWithoutFork } from "../platform/spawn.ts";
import { builtInTypes, endStaleAddresses, prepareAddresses } from "./index.ts";
import { agentType } from "./ocf/index.ts";
import { leaveServiceUnit } from "./systemd/own-scope.ts";

/**
 * The Resource Monitor's process: started by the service (src/monitor/supervisor/host.ts), talks to it over Node's IPC
 * channel, and kills every role at once when that channel closes.
 */
preferThisProcess();
returnFreeMemory();
collectWhenCalm();
startProgramsWith(spawnWithoutFork);
let ending = false;
let next: NextService | null = null;
const options = readOptions();
const guard = new Guard(options.token);
const calls = new CallRecord(new CallJournal(options.hasJournal ? JOURNAL_DESCRIPTOR : null), (figures) =>
  send({ kind: "calls", figures }),
);
// Before it starts anything, so that no monitor announces that this node runs nothing while it does.
if (!options.isCommon) noteMonitor(options.directory, options.token);
const types = await loadTypes();
// Before it has children, which would stay behind.
if (options.keepsMachines === true)
  await leaveServiceUnit().catch((error: unknown) =>
    console.error(`muster: ${options.nodeName}: virtual machines will stop with the service: ${String(error)}`),
  );

// At hand before it is needed: when it is, every millisecond is one that clients wait.
const leasing = options.release === null ? null : await import("../consensus/lease/thread/release.ts");
await Promise.all([
  leasing?.prepareRelease(options.release as ReleaseOptions),
  options.isGated ? prepareAddresses() : undefined,
]).catch((error: unknown) =>
  console.error(`muster: ${options.nodeName}: not everything could be loaded in advance: ${String(error)}`),
);
const addresses = new OwnedAddresses(options.isGated, send);
const monitor = new Monitor({
  options,
  types,
  loadTypes,
  guard,
  addresses,
  calls,
  report: send,
  onDeadlock: (problem) => {
    console.error(`muster: ${options.nodeName}: ${problem}. The resource monitor exits and is restarted`);
    void endWith(MonitorExitCode.Deadlock, `its monitor exited: ${problem}`);
  },
});
if (options.keepsMachines === true) next = new NextService(options, monitor, endAsOrphan);

// The service decides about signals that a terminal or an administrator sends to the whole process group.
for (const signal of ["SIGTERM", "SIGINT", "SIGHUP"] as const) process.on(signal, () => undefined);
process.on("message", (order: MonitorOrder) => monitor.handle(order));
process.on("disconnect", () => (next === null ? endAsOrphan() : next.await()));
// A type may exit the process itself.
process.on("exit", () => !ending && calls.blame());
process.on("uncaughtException", (error) => {
  const call = calls.blame();
  console.error(`muster: ${options.nodeName}: internal error in the resource monitor:`, error);
  const where = call === undefined ? "" : `, in ${call.what}`;
  void endWith(MonitorExitCode.Internal, `internal error in the resource monitor${where}: ${error.message}`);
});

guard.start();
// The gate lets nothing of them pass; but here they would stand in the way of this node's own programs as clients.
if (options.isGated && options.staleAddresses?.length !== 0)
  await endStaleAddresses(options.staleAddresses).catch((error: unknown) =>
    console.error(
      `muster: ${options.nodeName}: addresses of an earlier incarnation could not be removed: ${String(error)}`,
    ),
  );
if (process.connected) send({ kind: "ready", processId: process.pid });
else endAsOrphan();

function endAsOrphan(): void {
  void endWith(MonitorExitCode.Orphaned, "the monitor lost its service");
}

async function loadTypes(): Promise<LoadedTypes> {
  const loaded = await loadResourceTypes(builtInTypes, options.resourceTypeDirectory);
  for (const { file, problem } of loaded.problems)
    console.error(`muster: ${options.nodeName}: resource type ${file} was not loaded: ${problem}`);
  return { ...loaded, make: agentType };
}

/** Kills first, then proves, then goes: also the guard, which has nothing left to do. */
async function endWith(code: number, reason: string): Promise<void> {
  if (ending) return;
  ending = true;
  const isOrphaned = code === MonitorExitCode.Orphaned;
  calls.reportNow();
  try {
    if (isOrphaned) closeTheGate();
    const ended = monitor.endAll(false, reason);
    const opened = isOrphaned ? leasing?.openRelease(options.release as ReleaseOptions) : undefined;
    opened?.catch(() => undefined);
    await ended;
    await guard.stop();
    if (readKeptMonitor(options)?.token === options.token) forgetKeptMonitor(options);
    if (!options.isCommon) forgetMonitor(options.directory, options.token);
    else if (isOrphaned) await othersEnded(options);
    if (isOrphaned) await leasing?.announceRelease(options.release as ReleaseOptions, opened, hasKeptMonitor(options));
  } catch (error) {
    // The others wait out the hold then.
    console.error(
      `muster: ${options.nodeName}: other nodes could not be notified that everything has stopped: ${String(error)}`,
    );
  } finally {
    process.exit(code);
  }
}

/** The service that could have is dead; with the gate closed nothing is to be disowned. */
function closeTheGate(): void {
  if (leasing === null) return addresses.abandon();
  try {
    leasing.closeGate((options.release as ReleaseOptions).table);
  } catch (error) {
    console.error(
      `muster: ${options.nodeName}: the gate could not be closed, and closes when the lease expires: ${String(error)}`,
    );
  }
  addresses.abandon();
}

function send(report: MonitorReport): void {
  // A channel that broke is noticed by "disconnect"; the error cannot be reported anywhere.
  if (process.connected) process.send?.(report, undefined, undefined, () => undefined);
  else next?.report(report);
}

function readOptions(): MonitorOptions {
  try {
    return JSON.parse(process.argv[2] ?? "") as MonitorOptions;
  } catch {
    console.error("muster: the resource monitor is started by the cluster service, not by hand");
    process.exit(MonitorExitCode.BadOptions);
  }
}
