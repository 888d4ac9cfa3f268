import type { Lab } from "../../src/lab/lab.ts";
import type { Build } from "../support/builds.ts";
import { SERVER } from "./role.ts";
import type { Gap } from "./steps.ts";

/** What can happen to the node that has the role. */
export const FAULTS = [
  "node killed",
  "link cut",
  "carrier lost",
  "program crashed",
  "service crashed",
  "clean stop",
  "planned move",
] as const;
export type FaultName = (typeof FAULTS)[number];
/** Faults after which the node sends nothing more. */
export const SILENT_FAULTS: readonly FaultName[] = ["node killed", "link cut"];
/** Host faults that are the same for every contender. */
type HostFault = "node killed" | "link cut" | "carrier lost" | "program crashed";
export type OwnFault = Exclude<FaultName, HostFault>;

/** One way of keeping the role available, on three hosts of a lab. */
export interface Contender {
  /** The program runs on all hosts all the time. */
  readonly isStartedAhead?: true;
  /** Makes the cluster and starts the role. @throws Error */
  start(): Promise<void>;
  /** True when all nodes take part and the role runs. */
  isWhole(): Promise<boolean>;
  /**
   * Does it to the node; the role's next node is `target`. Returns when it was done; a planned change may still be in
   * progress.
   */
  inject(fault: OwnFault, node: string, target: string): Promise<void>;
  /**
   * Undoes it and starts what was stopped, as systemd or an administrator does. The cluster may take its time
   * afterwards.
   */
  repair(fault: FaultName, node: string): Promise<void>;
  /** The node that decides for the cluster. */
  leader?(): Promise<string>;
  /** Where the time went in which the role came to this node; null = not known. */
  steps?(node: string, gap: Gap): Promise<readonly number[] | null>;
}

/** Does it to the node that has the role; see {@link Contender.inject}. */
export async function inject(
  lab: Lab,
  contender: Contender,
  fault: FaultName,
  node: string,
  target: string,
): Promise<void> {
  switch (fault) {
    case "node killed":
      return lab.powerOff(node);
    case "link cut":
      return lab.cut(node);
    case "carrier lost":
      return lab.cut(node, { network: lab.networks[0]!.name, unplug: true });
    case "program crashed":
      return void lab.host(node).kill(SERVER, "SIGKILL");
    default:
      return contender.inject(fault, node, target);
  }
}

export interface ContenderKind {
  readonly name: string;
  /** One line for the report: how it is set up. */
  readonly setup: string;
  readonly faults: readonly FaultName[];
  /** True for what may be compared of memory and idle time: what a node runs for the cluster. */
  readonly hasCost: boolean;
  /** Of Muster: the same set-up with another build. */
  readonly withBuild?: (build: Build) => ContenderKind;
  /** Names of those that its figures are divided by. */
  readonly comparedWith?: readonly string[];
  make(lab: Lab): Contender;
}
