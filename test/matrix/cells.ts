import { backup } from "./deployments/backup.ts";
import { ceph, tpm } from "./deployments/ceph.ts";
import { chains } from "./deployments/chains.ts";
import { compose } from "./deployments/container.ts";
import { drbd } from "./deployments/drbd.ts";
import { ganesha } from "./deployments/ganesha.ts";
import { iscsi } from "./deployments/iscsi.ts";
import { nlb } from "./deployments/nlb.ts";
import { threeReplicas, twoReplicas } from "./deployments/postgresql.ts";
import { standby } from "./deployments/standby.ts";
import { subscriber } from "./deployments/subscriber.ts";
import { FAULTS } from "./faults.ts";
import type { Fault } from "./faults.ts";
import type { Deployment } from "./site.ts";
import type { Victim } from "./victims.ts";

export const DEPLOYMENTS: readonly Deployment[] = [
  drbd,
  iscsi,
  ceph,
  threeReplicas,
  twoReplicas,
  subscriber,
  backup,
  chains,
  standby,
  tpm,
  compose,
  ganesha,
  nlb,
];

export interface Cell {
  /** DEPLOYMENT/VICTIM/FAULT */
  readonly name: string;
  readonly deployment: Deployment;
  readonly victim: Victim;
  readonly fault: Fault;
}

export const CELLS: readonly Cell[] = DEPLOYMENTS.flatMap(cellsOf);

/** Every fault that applies, on every victim. */
export function cellsOf(deployment: Deployment): Cell[] {
  return deployment.victims.flatMap((victim) =>
    FAULTS.filter(({ name, on }) => victim.part.kind in on && victim.except?.includes(name) !== true).map((fault) => ({
      name: `${deployment.name}/${victim.name}/${fault.name}`,
      deployment,
      victim,
      fault,
    })),
  );
}

/** Whether a name begins with the parts of a pattern, in which `*` stands for any text without a slash. */
export function matches(name: string, pattern: string): boolean {
  const source = pattern.replaceAll(/[^\w*/-]/g, "\\$&").replaceAll("*", "[^/]*");
  return new RegExp(`^${source}(/|$)`).test(name);
}
