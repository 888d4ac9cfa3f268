import type { ResourceTypeRecord } from "../model/objects.ts";
import type { PropertyBag } from "../model/properties/definition.ts";
import { withinMs } from "../platform/clock.ts";
import { FileSystemHangs } from "../platform/file-probe.ts";
import { Probe } from "../platform/probe.ts";
import type { Place } from "./resource-type.ts";
import { privateValuesOf } from "./resource-type.ts";
import { typeNamed } from "./type-loader.ts";
import type { LoadedTypes } from "./type-loader.ts";

/** A resource that is to be created or changed, or whose readiness is checked. */
export interface Proposal {
  readonly type: string;
  /** The description of a type that is made from it: an OCF agent's. */
  readonly record?: ResourceTypeRecord;
  readonly privateProperties: PropertyBag;
  /** Present for the readiness check of a resource that exists. */
  readonly readiness?: {
    /** Checks with the same number share what they find out about the machine. */
    readonly round: number;
    readonly mayRunHere: boolean;
    readonly isAfterFailure?: boolean;
  };
  /** Paths that may exist only where the role runs. */
  readonly following?: readonly string[];
  readonly isPrepared?: boolean;
  /** Replaces the usual time limit. */
  readonly limitMs?: number;
}

/** A clause; null = no problem was found; undefined = the check did not finish. */
export type Examined = string | null | undefined;

/** How long a type may take, ms. A command waits for the answer to a proposal. */
export function examineLimitMs({ readiness, limitMs }: Proposal): number {
  return limitMs ?? (readiness === undefined ? 1_500 : 10_000);
}

let shared = { round: Number.NaN, answers: new Map<string, Promise<unknown>>() };

/** Why a resource cannot run on this node, as far as that can be seen before it is started. */
export async function examine(loaded: LoadedTypes, proposal: Proposal, place: Place): Promise<Examined> {
  const { type: name, record, privateProperties, readiness, following } = proposal;
  const type = typeNamed(loaded, name, record);
  if (type === undefined) {
    const notLoaded = loaded.problems
      .map(({ file, problem }) => `, and ${file} could not be loaded: ${problem}`)
      .join("");
    return `the resource type '${name}' is not installed${notLoaded}`;
  }
  try {
    const values = privateValuesOf(type, privateProperties, place);
    if (readiness !== undefined && readiness.round !== shared.round)
      shared = { round: readiness.round, answers: new Map() };
    const answer = type.whyNotHere?.(values, {
      ...place,
      isReadinessCheck: readiness !== undefined,
      mayRunHere: readiness?.mayRunHere ?? true,
      isAfterFailure: readiness?.isAfterFailure === true,
      isPrepared: proposal.isPrepared === true,
      probe: new Probe(readiness === undefined ? undefined : shared.answers, following),
    });
    const problem = Promise.resolve(answer).then((found) => found ?? null);
    return await withinMs(problem, examineLimitMs(proposal), undefined);
  } catch (error) {
    if (error instanceof FileSystemHangs && !error.isOwn) return undefined;
    return error instanceof Error ? error.message : String(error);
  }
}
