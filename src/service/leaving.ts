import {
  clusterHold,
  clusterNumber,
  describeGroups,
  describeNode,
  disksComingToRest,
  hasReplicatedPrimary,
} from "../core/index.ts";
import { isServiceRestarting } from "../drivers/updates/launch.ts";
import { MusterError } from "../model/errors.ts";
import { monotonicMs, pollUntil, sleepMs } from "../platform/clock.ts";
import type { ServiceFacade } from "./facade.ts";

/** How long a node that is about to stop waits for the cluster to hear of it. */
const COMMAND_LIMIT_MS = 5_000;
const COMMAND_ATTEMPTS = 3;
/** The view changes whenever another node stops. If none has formed after this time, none will. */
const NO_VIEW_LIMIT_MS = 10_000;
const POLL_MS = 50;
const MINUTE_MS = 60_000;
const EVICTED_LIMIT_MS = 20 * MINUTE_MS;

/**
 * Before the service of a node stops, its roles leave according to DrainOnShutdown, the others stop in order, and its
 * vote moves (Windows: forming and joining). It waits no longer than ShutdownTimeoutInMinutes, and not without a view.
 *
 * @param hurried whether a second signal has come: then it stops waiting
 * @param keepVms virtual machines with a resiliency period stay, because the service restarts
 */
export async function leaveInGoodOrder(
  service: ServiceFacade,
  hurried: () => boolean,
  log: (line: string) => void,
  keepVms = false,
): Promise<void> {
  if (service.status.phase !== "active" && service.status.phase !== "forming") return;
  try {
    await announce(service, keepVms);
    const minutes = clusterNumber(service.state(), "ShutdownTimeoutInMinutes");
    const deadlineMs = monotonicMs() + minutes * MINUTE_MS;
    let lastViewMs = monotonicMs();
    while (!hurried() && !describeNode(service.state(), service.nodeName).mayStop) {
      const { status } = service;
      if (status.phase === "active") lastViewMs = monotonicMs();
      else if (monotonicMs() - lastViewMs > NO_VIEW_LIMIT_MS) return log(`stops without a view: ${status.reason}`);
      if (monotonicMs() > deadlineMs)
        return log(`stops although its roles have not left within ${minutes} min (ShutdownTimeoutInMinutes)`);
      await sleepMs(POLL_MS);
    }
    // With that record, either node can start the disk after a boot without the other.
    const isRecorded = (): boolean => hurried() || disksComingToRest(service.state(), service.nodeName).length === 0;
    await pollUntil(isRecorded, { everyMs: POLL_MS, limitMs: COMMAND_LIMIT_MS });
  } catch (error) {
    log(`stops without leaving the cluster properly: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** Whether systemd is stopping the service to start it again, and resilient machines or a primary are to stay. */
export async function isRestartWithKeptRoles(service: ServiceFacade): Promise<boolean> {
  try {
    const state = service.state();
    const { id } = describeNode(state, service.nodeName);
    return (
      (state.tables.resiliency.has(String(id)) || hasReplicatedPrimary(state, id)) && (await isServiceRestarting())
    );
  } catch {
    // Between two incarnations, or without an answer from systemd, it is handled as a stop.
    return false;
  }
}

/** @throws MusterError when the cluster has not heard of it */
async function announce(service: ServiceFacade, keepVms: boolean): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    // On hold, no role moves.
    const stays = clusterHold(service.state()) === null ? {} : { drain: false };
    const keeps = keepVms ? { keepMachines: keepVms } : {};
    try {
      const command = { verb: "node.shutdown", node: service.nodeName, final: true, ...stays, ...keeps } as const;
      const { error } = await service.command(command, COMMAND_LIMIT_MS);
      if (error === null) return;
      throw MusterError.fromBody(error);
    } catch (error) {
      if (attempt === COMMAND_ATTEMPTS || service.status.phase === "waiting") throw error;
    }
  }
}

/** Waits until an evicted node owns no roles, or is in no view; no longer than a drain may take by default. */
export async function untilEmpty(service: ServiceFacade, hurried: () => boolean): Promise<void> {
  const deadlineMs = monotonicMs() + EVICTED_LIMIT_MS;
  try {
    while (
      !hurried() &&
      monotonicMs() < deadlineMs &&
      service.status.phase === "active" &&
      describeGroups(service.state()).some((group) => group.ownerNode === service.nodeName)
    )
      await sleepMs(POLL_MS);
  } catch {
    // The service is between two incarnations, so none of its roles run.
  }
}
