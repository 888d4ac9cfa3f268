import type { Engine } from "../../engine/contract.ts";
import type { Member } from "../../model/identifiers.ts";
/** The RPCs between nodes, and their timeouts. */
export const ANSWER_LIMITS_MS = {
  information: 1_000,
  calls: 1_000,
  progress: 3_000,
  updateActivity: 1_000,
  types: 60_000,
  ping: 5_000,
  examine: 3_000,
  checkReadiness: 35_000,
  disks: 120_000,
  rescanDisk: 120_000,
  growDisk: 120_000,
  rbdImage: 120_000,
  machineQuery: 60_000,
  machineChange: 880_000,
  shareSessions: 60_000,
  fenceStep: 120_000,
  fixUnits: 120_000,
  agent: 12_000,
  events: 3_000,
  failovers: 5_000,
  lastEntry: 3_000,
  past: 15_000,
  output: 8_000,
  serviceLog: 8_000,
  usage: 2_000,
  files: 15_000,
  keepFiles: 20_000,
  testAlert: 35_000,
  crash: 3_000,
  validate: 25_000,
} as const;

export type RpcMethod = keyof typeof ANSWER_LIMITS_MS;

/** One node's response; null = it does not answer. */
export interface NodeAnswered<Answer> {
  readonly node: string;
  readonly answer: Answer | null;
}

/** The other nodes, as far as they are in the same view. */
export interface Rpc {
  ask<Answer>(nodeName: string, what: RpcMethod, about?: unknown): Promise<Answer | null>;
  /** All at once. */
  askOthers<Answer>(what: RpcMethod, about: unknown): Promise<readonly NodeAnswered<Answer>[]>;
}

/** @param about the arguments of the RPC @returns null when it does not answer */
export async function askNode<Answer>(
  engine: Engine,
  member: Member,
  what: RpcMethod,
  about?: unknown,
): Promise<Answer | null> {
  return callNode<Answer>(engine, member, what, about).catch(() => null);
}

/** The same. @throws MusterError why it does not answer */
export async function callNode<Answer>(
  engine: Engine,
  member: Member,
  what: RpcMethod,
  about?: unknown,
): Promise<Answer> {
  const reply = await engine.fetch(member, Buffer.from(JSON.stringify({ what, about })), ANSWER_LIMITS_MS[what]);
  return JSON.parse(Buffer.from(reply).toString()) as Answer;
}
