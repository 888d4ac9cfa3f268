import { describeHeartbeat, knownWeights } from "../../core/index.ts";
import type { Command } from "../../model/commands/index.ts";
import type { Done } from "../../model/explanations.ts";
import {
  detectionTimeOf,
  HEARTBEAT_PROPERTIES,
  heartbeatText,
  TOKEN_MS_MAX,
  TOKEN_MS_MIN,
} from "../../model/heartbeat.ts";
import type { CutView, HeartbeatView } from "../../model/heartbeat.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import type { ServiceFacade } from "../../service/facade.ts";

const DELAY_NOTE = " These times stay in force until the previous change has settled: see 'muster cluster show'.";
const PROFILE_NOTE =
  " These are the times of the cluster's profile. It applies while a delay and its threshold both have their " +
  "default values. Other values give about delay × threshold.";

export function heartbeatOf(facade: ServiceFacade, changes: PropertyBag = {}): HeartbeatView | null {
  const cutOf = (tokenMs: number): CutView => facade.cutUnder(tokenMs);
  return describeHeartbeat(facade.state(), facade.configuration.host?.tokenMs ?? null, cutOf, changes);
}

/** Adds the resulting detection time to the answer when heartbeat settings change, also in a dry run. */
export function withHeartbeat(facade: ServiceFacade, command: Command, done: Done): Done {
  const changes = command.verb === "cluster.set" ? (command.properties ?? {}) : {};
  const heartbeat = HEARTBEAT_PROPERTIES.some((name) => name in changes) ? heartbeatOf(facade, changes) : null;
  if (heartbeat === null) return done;
  const isProfile = heartbeat.tokenMs === facade.configuration.host?.tokenMs && !changes["DetectionTime"];
  const isDelayed =
    heartbeat.tokenMs !== heartbeat.inForce.tokenMs && knownWeights(facade.state()).formerTokenMs !== undefined;
  const text = changeText(heartbeat) + (isDelayed ? DELAY_NOTE : "") + (isProfile ? PROFILE_NOTE : "");
  const { plan } = done;
  return {
    ...done,
    note: plan === null ? `${done.note ?? ""} ${text}`.trim() : null,
    plan: plan === null ? null : { ...plan, notes: [...plan.notes, text], heartbeat },
  };
}

function changeText(heartbeat: HeartbeatView): string {
  const { tokenMs, boundedFromMs, inForce } = heartbeat;
  const before =
    tokenMs === inForce.tokenMs ? "" : ` So far DetectionTime was ${detectionTimeOf(inForce.tokenMs) / 1_000} s.`;
  const bounded =
    boundedFromMs === null
      ? ""
      : ` The properties ask for a token of ${boundedFromMs} ms. Possible are ${TOKEN_MS_MIN} to ${TOKEN_MS_MAX} ms.`;
  return `${heartbeatText(heartbeat)}${before}${bounded}`;
}
