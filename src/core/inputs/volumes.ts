import type { NodeId } from "../../model/identifiers.ts";
import type { VolumesInput } from "../../model/inputs.ts";
import type { MountReport } from "../../model/storage/volumes.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { isCurrent } from "../context/context.ts";
import { sharedVolumes, volumesOn } from "../state/volumes.ts";
import { touchWaitingGroups } from "./view.ts";

/** Records what a node has of shared volumes. The roles that use one are touched through the role of the volume. */
export function reactToVolumes(context: StepContext, { from, mounts, servers }: VolumesInput): void {
  const { state } = context;
  const { node, incarnation } = from;
  if (!isCurrent(context, from) || !state.tables.nodes.has(String(node))) return;
  const before = volumesOn(state, node)?.mounts ?? [];
  state.tables.volumes.put(String(node), { incarnation, mounts, servers });
  for (const { name, group } of sharedVolumes(state)) {
    context.touched.add(group.id);
    const [old, now] = [before, mounts].map((all) => all.find(({ volume }) => volume === name));
    if (now !== undefined) reportChange(context, node, old, now);
    if (old?.problem != null && now?.problem == null) touchWaitingGroups(context);
  }
}

function reportChange(context: StepContext, node: NodeId, old: MountReport | undefined, now: MountReport): void {
  const isPaused = (mount: MountReport | undefined): boolean => mount?.isMounted === true && mount.answeredBy === null;
  const about = { node, subject: now.volume };
  const title = `Volume '${now.volume}'`;
  const name = context.nodeName(node);
  const next = muster`volume show ${now.volume}`;
  if (now.problem !== null) {
    if (old?.problem == null)
      context.event("VolumeUnavailable", {
        ...about,
        text: `${title} is unavailable on ${name}: ${now.problem}.`,
        next,
      });
  } else if (isPaused(now)) {
    if (!isPaused(old))
      context.event("VolumePaused", { ...about, text: `${title} is paused on ${name}. Its I/O waits.`, next });
  } else if (now.isMounted && (isPaused(old) || old?.problem != null))
    context.event("VolumeActive", { ...about, text: `${title} is active again on ${name}.` });
}
