import assert from "node:assert/strict";
import { test } from "node:test";
import { formCluster } from "../../src/cli/lab-cluster.ts";
import type { ClusterView, QuorumView } from "../../src/model/views.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { ASK_MS, ask, sh, until } from "./rounds/commands.ts";
import { PROFILE } from "./rounds/database.ts";

/** The disk witness needs hosts with their own kernels. test/lab/standby.test.ts has the other kinds. */

const KERNEL = { storage: "iscsi", disks: [64 * 1_048_576], needsGate: true } as const;

test("with a disk witness, the loss of the standby does not stop the owner's role", { skip: IS_SAMPLE }, () =>
  withLab({ hosts: 2, kernel: KERNEL, logs: ["/var/lib/muster/nodes/*/*.log"] }, async (lab) => {
    const cluster = new LabCluster(lab);
    const owner = lab.host("n2");
    await formCluster(lab, PROFILE);
    // These hosts start programs so slowly that a claim takes 5 s when idle, and the profile allows 4.5 s.
    await cluster.muster("n1", "cluster", "set", "DetectionTime=22s");
    await cluster.muster("n1", "witness", "set", "disk", `Device=${lab.storage!.disks[0]!.device}`, "--timeout", "2m");
    await cluster.muster("n1", ..."role create app --preferred-owners n2 --timeout 2m -- sleep infinity".split(" "));
    const hasVote = async (): Promise<boolean> => (await ask<QuorumView>(owner, "/v1/quorum"))?.witness?.vote === 1;
    await until("the witness votes", hasVote, { everyMs: ASK_MS });
    const before = await sh(owner, "pidof sleep");

    await lab.powerOff("n1");
    const isAlone = async (): Promise<boolean> => {
      const view = await ask<ClusterView>(owner, "/v1/cluster");
      return view?.state === "Active" && view.nodesUp === 1 && view.groupsOnline === view.groups;
    };
    await until("the owner continues alone", isAlone, { everyMs: ASK_MS });
    assert.equal(await sh(owner, "pidof sleep"), before);
  }),
);
