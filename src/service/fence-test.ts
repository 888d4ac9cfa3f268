import type { ClusterNode } from "../consensus/node/node.ts";
import { describeDisks, describeNodes, describeResource } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import type { Work } from "../drivers/storage/contract.ts";
import { runFenceStep } from "../drivers/storage/fence-steps.ts";
import type { FenceStep, FenceStepResult } from "../drivers/storage/fence-steps.ts";
import { tryFence } from "../drivers/storage/fence-trial.ts";
import type { TrialNodes } from "../drivers/storage/fence-trial.ts";
import { invalid, MusterError } from "../model/errors.ts";
import { generationAt } from "../model/identifiers.ts";
import { diskDrivers, diskSpecOf } from "../model/storage/disks.ts";
import type { DiskDriverName, DiskView } from "../model/storage/disks.ts";
import type { FenceTest, FenceTrial } from "../model/storage/fence-test.ts";
import { muster } from "../model/text/quote.ts";
import type { ServiceFacade } from "./facade.ts";
import { runJob } from "./peers/run-job.ts";
import { commitToLedger } from "./storage/ledger.ts";

type Service = Pick<ServiceFacade, "state" | "command" | "read" | "configuration" | "rpc">;

const LIMIT_MS = 30_000;
const STEP_MS = 120_000;
/** Only a bound: each check of a node has a limit of its own. */
const READINESS_MS = 600_000;
/** Why the fence of a driver cannot be tested between two nodes that are up. */
const UNTESTABLE: Readonly<Partial<Record<DiskDriverName, string>>> = {
  drbd: "each node has its own copy, and fencing a node that is up would leave its copy incomplete",
};

/**
 * Has every node that reaches an offline disk fenced by the next one. A start of the disk during the test has a newer
 * generation, so it takes the disk, and the test stops.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT if the disk cannot be tested now
 */
export async function testFence(service: Service, wanted: string, dryRun: boolean): Promise<FenceTest> {
  await service.read(LIMIT_MS);
  const { name, driver } = findDisk(service.state(), wanted);
  const disk = diskSpecOf(describeResource(service.state(), name).privateProperties);
  const result = (trials: readonly FenceTrial[], summary: string): FenceTest => {
    const isProven = trials.length > 0 && trials.every(({ outcome }) => outcome === "refused");
    return { name, driver, isProven, trials, summary };
  };
  if (!diskDrivers[disk.driver].fences) return result([], withoutFence(service.state(), name));
  if (driver in UNTESTABLE) throw invalid("disk", `a ${driver} disk cannot be tested: ${UNTESTABLE[disk.driver]}`);
  const all = describeNodes(service.state()).map((node) => node.name);
  await Promise.all(all.map((node) => runJob(service.rpc, node, "node.checkReadiness", READINESS_MS)));
  const { reachedBy } = requireOffline(service.state(), name);
  if (reachedBy.length < 2)
    throw invalid("disk", `the test needs two nodes that reach '${name}'. See: muster node check`);
  const nodes: TrialNodes = {
    async claimantFor(nodeName) {
      // This entry changes nothing. Its place in the log is a generation that no start has.
      const { at, error } = await service.command({ verb: "disk.record", id: disk.id, claims: -1 }, LIMIT_MS);
      if (error !== null) throw MusterError.fromBody(error);
      requireOffline(service.state(), name);
      const { clusterId } = service.configuration;
      const generation = generationAt(at.epoch, at.index);
      return { clusterId, nodeName, diskName: name, generation, consent: {} };
    },
    async run(node, step) {
      const reply = await runJob(service.rpc, node, "disk.fenceStep", step);
      return reply.result ?? { kind: "failed", reason: reply.problem };
    },
  };
  const trials: FenceTrial[] = [];
  for (const [index, fenced] of reachedBy.entries()) {
    const by = reachedBy[(index + 1) % reachedBy.length]!;
    trials.push(dryRun ? { fenced, by, outcome: "planned", detail: "" } : await tryFence(disk, fenced, by, nodes));
    if (trials.at(-1)!.outcome === "unknown") break;
  }
  const untested = all.filter((node) => !reachedBy.includes(node));
  const rest = untested.length === 0 ? "" : ` Not tested, because they do not reach it now: ${untested.join(", ")}.`;
  return result(trials, summaryOf(name, trials) + rest);
}

/** One step of a test, on this node. */
export function fenceStepHere(node: ClusterNode, step: FenceStep): Promise<FenceStepResult> {
  const signal = AbortSignal.timeout(STEP_MS);
  const ledger: Work["ledger"] = (change) => commitToLedger(node, step.disk.id, change);
  const work: Work = { signal, ledger, progress: () => undefined, log: () => undefined };
  return runFenceStep(step, work);
}

function findDisk(state: ClusterState, wanted: string): DiskView {
  const disk = describeDisks(state).find((one) => one.name.toLowerCase() === wanted.toLowerCase());
  if (disk === undefined) throw new MusterError("MUSTER_DISK_NOT_FOUND", { name: wanted });
  return disk;
}

function requireOffline(state: ClusterState, name: string): DiskView {
  const disk = findDisk(state, name);
  if (disk.state === "Offline") return disk;
  throw invalid("disk", `'${name}' must be offline for the test. To stop it: ${muster`resource stop ${name}`}`);
}

function summaryOf(name: string, trials: readonly FenceTrial[]): string {
  const has = (outcome: FenceTrial["outcome"]): boolean => trials.some((trial) => trial.outcome === outcome);
  if (has("planned")) return "Each node would take the disk, be fenced, and try to rewrite its first block unchanged.";
  if (has("accepted"))
    return (
      `The fence of disk '${name}' DOES NOT HOLD: a failover can destroy its data. Check that each node has its own ` +
      `initiator name. If the storage is at fault: ${muster`resource set ${name} DiskDriver=plain`}`
    );
  if (has("unknown")) return `The test is incomplete. When that is fixed: ${muster`disk fence-test ${name}`}`;
  return `The fence of disk '${name}' holds: the storage refused every write of a fenced node.`;
}

function withoutFence(state: ClusterState, name: string): string {
  const nodes = describeNodes(state).map(({ name: node, properties }) => {
    const means = [properties["FenceAgent"] && "its fence agent", properties["Watchdog"] && "its watchdog"];
    return `${node}: ${means.filter(Boolean).join(" or ") || `only '${muster`node declare-off ${node}`}'`}`;
  });
  return (
    `Disk '${name}' has no fence: the storage accepts writes from every node. It is mounted elsewhere only when its ` +
    `last owner has unmounted it, or is known to be off. What proves that for each node: ${nodes.join("; ")}.`
  );
}
