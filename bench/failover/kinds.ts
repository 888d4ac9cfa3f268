import { PROFILES } from "../../src/model/heartbeat.ts";
import { THIS_BUILD } from "../support/builds.ts";
import type { Build } from "../support/builds.ts";
import { FAULTS, SILENT_FAULTS } from "./contender.ts";
import type { ContenderKind } from "./contender.ts";
import { Keepalived } from "./keepalived.ts";
import { Muster } from "./muster.ts";
import type { MusterOptions } from "./muster.ts";
import { Pacemaker } from "./pacemaker.ts";

/** It monitors a carrier only with another agent and a rule. */
const PACEMAKER_FAULTS = FAULTS.filter((fault) => fault !== "carrier lost");

/** All contenders, in the order in which the first round visits them. */
export const KINDS: readonly ContenderKind[] = [
  musterKind(
    {
      name: "muster standard",
      setup: `Muster, profile standard (token ${PROFILES.standard} ms); a role with default settings`,
      faults: FAULTS,
      hasCost: true,
    },
    { profile: "standard", isServedByAddressOnly: false, build: THIS_BUILD },
  ),
  {
    name: `pacemaker token ${PROFILES.standard}`,
    setup: `Pacemaker with the token and link timers of Muster standard; monitors every second`,
    faults: PACEMAKER_FAULTS,
    hasCost: true,
    make: (lab) => new Pacemaker(lab, { tokenMs: PROFILES.standard, monitorSeconds: 1 }),
  },
  musterKind(
    {
      name: "muster fast",
      setup: `Muster, profile fast (token ${PROFILES.fast} ms); otherwise the same`,
      faults: FAULTS,
      hasCost: true,
    },
    { profile: "fast", isServedByAddressOnly: false, build: THIS_BUILD },
  ),
  {
    name: `pacemaker token ${PROFILES.fast}`,
    setup: `Pacemaker with the token and link timers of Muster fast; monitors every second`,
    faults: PACEMAKER_FAULTS,
    hasCost: true,
    make: (lab) => new Pacemaker(lab, { tokenMs: PROFILES.fast, monitorSeconds: 1 }),
  },
  {
    name: "keepalived 0.1 s",
    setup:
      "keepalived, VRRP version 3, an advertisement every 0.1 s; the program runs on all nodes and is looked " +
      "at every second",
    faults: FAULTS,
    hasCost: true,
    make: (lab) => new Keepalived(lab, { advertisementSeconds: 0.1 }),
  },
  {
    name: "keepalived 1 s",
    setup: "the same with an advertisement every second, the default",
    faults: FAULTS,
    hasCost: true,
    make: (lab) => new Keepalived(lab, { advertisementSeconds: 1 }),
  },
  {
    name: "pacemaker defaults",
    setup: "Pacemaker with corosync's defaults (token 3000 ms + 650 ms for the third node); monitors every 10 s",
    faults: PACEMAKER_FAULTS,
    hasCost: true,
    make: (lab) => new Pacemaker(lab, { tokenMs: null, monitorSeconds: 10 }),
  },
  {
    name: "pacemaker with fencing",
    setup: "the same with a fence agent for each node (fence_dummy), which confirms at once",
    faults: SILENT_FAULTS,
    hasCost: false,
    make: (lab) => new Pacemaker(lab, { tokenMs: null, monitorSeconds: 10, hasFencing: true }),
  },
  musterKind(
    {
      name: "muster standard, virtual",
      setup: "Muster, profile standard, on nodes that report a hypervisor and have no fence agent",
      faults: SILENT_FAULTS,
      hasCost: false,
    },
    { profile: "standard", isServedByAddressOnly: false, isVirtual: true, build: THIS_BUILD },
  ),
  ...(["standard", "fast"] as const).map((profile) =>
    musterKind(
      {
        name: `muster ${profile}, address only`,
        setup: `Muster, profile ${profile}; the program has ServedByAddressOnly=1, so only its address is waited for`,
        faults: SILENT_FAULTS,
        hasCost: false,
      },
      { profile, isServedByAddressOnly: true, build: THIS_BUILD },
    ),
  ),
];

/** Those kinds, and behind each one of Muster the same with an earlier build. */
export function withEarlier(kinds: readonly ContenderKind[], build: Build): readonly ContenderKind[] {
  return kinds.flatMap((kind) => {
    const earlier = kind.withBuild?.(build);
    if (earlier === undefined) return [kind];
    return [{ ...kind, comparedWith: [earlier.name, ...(kind.comparedWith ?? [])] }, earlier];
  });
}

function musterKind(kind: Omit<ContenderKind, "make">, options: MusterOptions): ContenderKind {
  return {
    ...kind,
    comparedWith: [`pacemaker token ${PROFILES[options.profile]}`, "keepalived 0.1 s"],
    make: (lab) => new Muster(lab, options),
    withBuild: (build) => ({
      ...kind,
      name: kind.name.replace(THIS_BUILD.name, build.name),
      setup: "the same with the build of that commit",
      make: (lab) => new Muster(lab, { ...options, build }),
    }),
  };
}
