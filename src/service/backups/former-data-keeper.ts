import { allFormerData, isRestoreRunning, siteOfFormer } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { isSpaceShort, stagedIdOf, usedBytesOfFormer } from "../../model/backups/former-data.ts";
import type { FormerData } from "../../model/backups/former-data.ts";
import type { Command } from "../../model/inputs.ts";
import type { Controller } from "../controllers/contract.ts";

const AFTER_FAILURE_MS = 40_000;

/** Watches the space beside the data that restores have kept on this node, and deletes those that are discarded. */
export function formerDataKeeper(nodeName: string): Controller {
  /** By the id of the data. */
  const notBeforeMs = new Map<string, number>();
  return {
    name: "former data",
    runsOn: "member",
    everyMs: 10_000,
    reconcile({ state, nowMs, send, start }) {
      for (const [id, atMs] of notBeforeMs) if (nowMs >= atMs) notBeforeMs.delete(id);
      // Each by itself, so that storage which hangs keeps only its own data waiting.
      for (const former of allFormerData(state).filter(({ id }) => !notBeforeMs.has(id)))
        start(former.id, async (signal) => {
          notBeforeMs.set(former.id, nowMs + AFTER_FAILURE_MS);
          const report = await tendFormerData(state, former, nodeName, signal);
          notBeforeMs.delete(former.id);
          if (report !== null) await send(report);
        });
    },
  };
}

/** Does this node's work for the data. @returns what is to be reported; null = nothing @throws Error, as a clause */
export async function tendFormerData(
  state: ClusterState,
  former: FormerData,
  nodeName: string,
  signal: AbortSignal,
): Promise<Command | null> {
  const { id, phase } = former;
  const site = siteOfFormer(state, former);
  if (!("node" in site) || site.node !== nodeName || isRestoreRunning(state, former)) return null;
  const { replacements, emptied } = site;
  if (phase === "discarding") {
    const { replace } = await import("../../drivers/backups/restore.ts");
    const order = { step: "finish", replacements, emptied, token: id, staged: stagedIdOf(id) } as const;
    await replace(null, order, { signal, progress: () => undefined });
    return { verb: "formerdata.delete", id };
  }
  if (phase !== "kept") return null;
  const { spacesBeside } = await import("../../drivers/backups/set-aside.ts");
  const bytes = usedBytesOfFormer(former) ?? Infinity;
  const wasShort = former.isSpaceShort === true;
  const isShort = (await spacesBeside(replacements, signal)).some((space) => isSpaceShort(bytes, space, wasShort));
  return isShort === wasShort ? null : { verb: "formerdata.set", id, isSpaceShort: isShort };
}
