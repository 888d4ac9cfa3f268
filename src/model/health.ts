/** The health of a cluster in three levels: the first thing that administrators and monitoring check. */

/** One line for people, with the one command that helps; null = there is none. */
export interface HealthLine {
  readonly text: string;
  readonly command: string | null;
  /** The name of a node, if the line reports only that this node is down. */
  readonly downNode?: string;
  /** The parts of the text, if it gives the state of one role or node. */
  readonly about?: HealthSubject;
}

export interface HealthSubject {
  readonly kind: "role" | "node";
  readonly name: string;
  /** The rest of the sentence after "is". */
  readonly state: string;
}

export function lineAbout(about: HealthSubject, command: string | null): HealthLine {
  return { text: `${about.kind === "role" ? "Role" : "Node"} ${about.name} is ${about.state}`, command, about };
}

/** The effect of a single failure. */
export interface RiskLine extends HealthLine {
  /** Accepts it, so that it is no longer reported; absent = it is to be repaired, not accepted. */
  readonly accept?: string;
}

/**
 * _broken_: something wanted does not run, or a node reports that it is not healthy. _atRisk_: a single loss would stop
 * the cluster or leave a role without a node. _checking_: nothing is broken, and the losses are still being checked.
 */
export const healthLevels = ["broken", "atRisk", "checking", "well"] as const;
export type HealthLevel = (typeof healthLevels)[number];

/** The cluster's single points of failure. */
export interface Risks {
  readonly risks: readonly RiskLine[];
  /** How many more there are that an administrator has accepted. */
  readonly accepted: number;
}

/** Storage that the cluster has once. It may be redundant inside, so it does not change the level. */
export interface SinglePoint {
  /** The name of a shared disk, or "Ceph". */
  readonly storage: string;
  /** The roles that would wait for this storage. */
  readonly roles: readonly string[];
  readonly text: string;
}

export interface HealthView extends Risks {
  readonly level: HealthLevel;
  readonly broken: readonly HealthLine[];
  /** No faults: paused or drained nodes, and keys to rotate after a removal. */
  readonly maintenance: readonly HealthLine[];
  /** Which site serves, and the age of the standby's data; absent = the cluster is not paired. */
  readonly standby?: HealthLine;
  /** Absent = there are none. */
  readonly singlePoints?: readonly SinglePoint[];
  /** Whether the risks are those of the cluster as it is now. */
  readonly isChecked: boolean;
}

/** @param risks null = not known for the cluster as it is now */
export function healthOf(broken: readonly HealthLine[], risks: Risks | null): HealthView {
  const level = broken.length > 0 ? "broken" : risks === null ? "checking" : risks.risks.length > 0 ? "atRisk" : "well";
  return {
    level,
    broken,
    risks: risks?.risks ?? [],
    maintenance: [],
    accepted: risks?.accepted ?? 0,
    isChecked: risks !== null,
  };
}
