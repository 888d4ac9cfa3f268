import { retryDrains } from "../nodes/drain.ts";
import { isStopped, restartHere } from "../roles/moving.ts";
import { closeWhenOffline } from "../roles/start-order.ts";
import { isOnHold } from "../state/on-hold.ts";
import { isClusterStopped } from "../state/shutdown.ts";
import { ONLY } from "../state/state.ts";
import type { Handlers, Reaction } from "./handler.ts";
import { stopWaiting } from "./standby.ts";

/** Stops and starts all roles, and changes no configuration (Windows: Stop-Cluster, Start-Cluster). */

export const clusterStopHandlers = {
  "cluster.stop": stopCluster,
  "cluster.start": startCluster,
} satisfies Partial<Handlers>;

/** `stopForShutdown` gives the orders. */
function stopCluster(): Reaction {
  return (context) => {
    const { clusterStop, groups } = context.state.tables;
    if (isClusterStopped(context.state)) return null;
    clusterStop.put(ONLY, { epoch: context.stamp.epoch });
    const cause = context.event("ClusterStopping", {
      text: "The cluster is being stopped: all roles stop where they are.",
      next: "muster cluster start",
    });
    for (const id of groups.keys()) {
      const { owner, movingTo } = context.group(id);
      if (owner !== null && movingTo !== null) {
        context.relieved.add(owner);
        context.returning.add(movingTo);
      }
      context.setGroup(id, { movingTo: null, moveKind: null, queuedMove: null, returnTo: null, cause });
      context.touched.add(id);
    }
    return null;
  };
}

function startCluster(): Reaction {
  return (context) => {
    const { clusterStop, groups } = context.state.tables;
    const hasWaited = stopWaiting(context);
    if (!isClusterStopped(context.state)) return hasWaited ? null : "The cluster was not stopped.";
    clusterStop.remove(ONLY);
    const cause = context.event("ClusterStarting", { text: "The cluster was started: its roles start in order." });
    for (const id of groups.keys()) {
      const group = groups.get(id)!;
      const { reason, startGate } = context.group(id);
      context.touched.add(id);
      if (startGate !== "byHand" && isStopped(context, group)) closeWhenOffline(context, id);
      if (!isOnHold(context.state, group)) restartHere(context, group);
      if (reason.rule === "cluster stopped")
        context.setGroup(id, { cause, reason: context.reason("online", "The cluster was started.") });
    }
    retryDrains(context, cause);
    return null;
  };
}
