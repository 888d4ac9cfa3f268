import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { test } from "node:test";
import { musterPackage, previousPackage } from "../../scripts/cached-packages.ts";
import { PROTOCOL_VERSION, version } from "../../src/model/version.ts";
import type { NodeInformation } from "../../src/model/views.ts";
import { sh } from "../support/sh.ts";
import { inHost } from "./support/units.ts";
import { checkEvidence, describeEvidence } from "./support/update-evidence.ts";
import { BUSY_HOST, FEW_ROLES, UpdateSite } from "./support/update-site.ts";

/** Follows docs/how-to/upgrading.md with the unchanged packages of the previous release and of this tree. */

test("an update run upgrades the previous release, and clients notice only the planned moves", async (context) => {
  const [previous, current] = await Promise.all([previousPackage(), musterPackage()]);
  const upgrade = async (site: UpdateSite): Promise<void> => {
    const { cluster } = site;
    const versions = async (): Promise<string[]> => {
      const nodes = await cluster.api("n1").get<{ information: NodeInformation }[]>("/v1/nodes");
      return nodes.map(({ information }) => information.version);
    };
    assert.ok(!(await versions()).includes(version));
    for (const host of cluster.lab.hosts) {
      await sh(host, "mkdir -p /srv/packages");
      copyFileSync(current, inHost(host, "/srv/packages/muster.deb"));
    }

    const run = await site.update("CauPluginName=folder:/srv/packages");

    assert.equal(run.status, "succeeded", JSON.stringify(run));
    assert.deepEqual(await versions(), [version, version, version]);
    const level = async (): Promise<unknown> => (await cluster.view("n1"))?.properties["ClusterFunctionalLevel"];
    if ((await level()) !== PROTOCOL_VERSION) await cluster.muster("n1", "cluster", "upgrade");
    assert.equal(await level(), PROTOCOL_VERSION);
    const evidence = await site.evidence();
    for (const line of describeEvidence(evidence).split("\n")) context.diagnostic(line);
    checkEvidence(evidence, BUSY_HOST);
  };
  await UpdateSite.with(FEW_ROLES, upgrade, previous);
});
