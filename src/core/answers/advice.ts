import { MusterError } from "../../model/errors.ts";
import { muster } from "../../model/text/quote.ts";
import type { ClusterState } from "../state/state.ts";
import { describeNode } from "./describe.ts";

/** A refusal is decided from the configuration alone. Its advice can also take into account what runs. */
export function withAdvice(state: () => ClusterState, error: unknown): unknown {
  if (!(error instanceof MusterError) || error.code !== "MUSTER_NODE_NOT_READY_TO_EVICT") return error;
  const { name, state: nodeState } = describeNode(state(), String(error.details["name"]));
  if (nodeState !== "Down") return error;
  const next = `It is down. If its machine is off or gone for good: ${muster`node remove ${name} --force`}`;
  return new MusterError(error.code, { ...error.details, next });
}
