import assert from "node:assert/strict";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { sh, until } from "../../storage/rounds/commands.ts";
import { createPool, GIB, report, untilPool, withPoolSite } from "./pool-site.ts";

/** A creation waits while its steps succeed. One that is undone leaves nothing, although a node was still at work. */

const TIMEOUT_S = 30;
/** Three such steps take longer than the timeout. */
const STEP_S = 11;

await withPoolSite(["n1", "n2"], { disks: [GIB] }, async (site) => {
  const [held, reached] = [join(site.shared, "held"), join(site.shared, "reached")];
  const n2 = site.lab.host("n2");
  const wrap = (program: string, before: string) =>
    sh(n2, `cd /usr/local/sbin; cat > new; chmod +x new; mv new ${program}`, {
      input: `#!/bin/sh\n${before}\nexec /usr/sbin/${program} "$@"\n`,
    });
  const create = () => site.cluster.try("n1", "disk", "create", "data", "--size=100M", `--timeout=${TIMEOUT_S}s`);
  await createPool(site);

  // The attachment reads the mark that the initialization has written. It is held with that answer in its hand.
  writeFileSync(held, "");
  await wrap(
    "drbdmeta",
    `case "$*" in *read-dev-uuid) /usr/sbin/drbdmeta "$@" || exit
    while cat ${held} > ${reached}; do sleep 1; done; exit 0;; esac`,
  );
  const undone = create();
  await until("n2 attaches its copy", () => existsSync(reached));
  await untilPool(site, "the creation is undone", ({ disks }) => disks.length === 0);
  const { stderr } = await undone;
  report(stderr);
  await wrap("drbdsetup", `[ $1 != new-minor ] || { /usr/sbin/drbdsetup "$@"; touch /tmp/created; exit; }`);
  rmSync(held);
  await until("n2 has created the device", async () => (await n2.run(["test", "-e", "/tmp/created"])).code === 0);
  await until("its device is gone", async () => (await sh(n2, "drbdsetup show all")) === "");
  assert.match(stderr.replace(/\s+/g, " "), /n2 is still attaching its copy\..*--timeout/);
  await untilPool(site, "no volume is left", (pool) => pool.state === "Healthy" && pool.unusedVolumes.length === 0);

  await wrap("lvm", `[ $1 != lvcreate ] || sleep ${STEP_S}`);
  await wrap("drbdmeta", `case "$*" in *create-md) sleep ${STEP_S};; esac`);
  const slow = await create();
  assert.equal(slow.code, 0, slow.stderr);
  report("the slow creation has succeeded");
});
