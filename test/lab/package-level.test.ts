import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { test } from "node:test";
import { musterPackage, previousPackage } from "../../scripts/cached-packages.ts";
import { PROTOCOL_VERSION, releaseOfLevel, version } from "../../src/model/version.ts";
import { shWith } from "../support/sh.ts";
import { LabCluster } from "./support/cluster.ts";
import { inHost } from "./support/units.ts";
import { withLab } from "./support/with-lab.ts";

/** A node with the package of the previous release, in a cluster that was never raised to that release's level. */

const sh = shWith({ limitMs: 300_000, stopsAtError: true });
const LEVEL = PROTOCOL_VERSION - 2;
const PREVIOUS = releaseOfLevel(LEVEL + 1)!.version;
const STEP = `Run release ${PREVIOUS} on all nodes first, and raise the level to ${LEVEL + 1}: muster cluster upgrade`;

test("the package refuses a node whose cluster is two levels behind, until the step that it names", async () => {
  const [packageFile, current] = await Promise.all([previousPackage(), musterPackage()]);
  await withLab({ hosts: 1, hasSystemd: true, ownRoot: { packageFile } }, async (lab) => {
    const host = lab.host("n1");
    const cluster = new LabCluster(lab);
    copyFileSync(packageFile, inHost(host, "/srv/previous.deb"));
    copyFileSync(current, inHost(host, "/srv/current.deb"));
    const installed = (): Promise<string> => sh(host, "dpkg-query -W -f '${Version} ${db:Status-Abbrev}' muster");
    const processes = (): Promise<string> => sh(host, "systemctl show -P MainPID muster; pgrep -xf 'sleep 100000'");
    const refusal = async (script: string): Promise<string> => {
      const output = await sh(host, `if ${script} 2>&1; then exit 1; fi`);
      assert.ok(output.includes(`at functional level ${LEVEL},`) && output.includes(STEP), output);
      return output;
    };
    const isRefused = async (): Promise<void> => {
      await refusal("dpkg --install /srv/current.deb");
      assert.equal(await installed(), `${PREVIOUS} ii`);
    };

    // The previous release carries the core of that level, and founds the cluster with it.
    await sh(host, "muster cluster create old --no-start");
    await sh(host, `sed -i 's/"level": .*,/"level": ${LEVEL},/' /var/lib/muster/cluster.json`);
    await isRefused();

    await sh(host, "muster node start");
    await cluster.untilUp("n1", 1);
    await sh(host, "muster role create sleeper -- sleep 100000");
    const before = await processes();
    await isRefused();
    assert.equal(await processes(), before);

    await sh(host, "muster node stop");
    await isRefused();

    // Without an installed package nothing can read the level. The start then names the step, also under systemd.
    await sh(host, "dpkg --remove muster; dpkg --install /srv/current.deb");
    assert.match(await refusal("muster node start"), /journalctl -u muster\.service/);

    await sh(host, "dpkg --install /srv/previous.deb; muster node start");
    await cluster.untilUp("n1", 1);
    await sh(host, "muster cluster upgrade; dpkg --install /srv/current.deb");
    await sh(host, "muster node stop; dpkg --install /srv/current.deb; muster node start");
    assert.equal(await installed(), `${version} ii`);
    await cluster.untilUp("n1", 1);
    assert.equal((await cluster.view("n1"))?.properties["ClusterFunctionalLevel"], LEVEL + 1);
  });
});
