import assert from "node:assert/strict";
import { test } from "node:test";
import { refusalOnHold } from "../../../src/cli/commands/host-plans.ts";
import { addReplicatedRole, ROLE } from "./replicated-role.ts";
import { openSite } from "./site.ts";

/** A correct command that the state of the cluster prevents is no usage error, and names what to run. */

function open() {
  const site = openSite();
  return { ...site, run: (line: string) => site.muster(line.split(" ")) };
}

for (const kind of ["cluster", "role", "resource"])
  for (const isReplicated of [false, true])
    test(`a ${kind} hold refuses the stop of a node with a ${isReplicated ? "replica" : "role"}`, async () => {
      const { facade, client, run } = open();
      if (isReplicated) await addReplicatedRole(facade, ["n1", "n2"], {});
      else await run(`role create ${ROLE} -- sleep 9`);
      const resources = await client.ask("resource list");
      const { ownerNode } = await client.ask("role show", ROLE);
      const node = isReplicated ? "n2" : ownerNode!;
      assert.equal(await refusalOnHold(client, node), null);
      if (kind === "resource") await client.run("resource hold", { resource: resources[0]!.name, isOnHold: true });
      else
        await (kind === "role"
          ? client.run("role hold", { group: ROLE, isOnHold: true })
          : client.run("cluster hold", {}));
      const refusal = await refusalOnHold(client, node);
      assert.match(refusal?.sentences ?? "", new RegExp(`${ROLE} would stay stopped.*muster ${kind} release.*--force`));
      assert.equal(await refusalOnHold(client, "n3"), null);
    });

test("a pool names the node that does not answer", async () => {
  const { facade, run } = open();
  await run("pool create main --device n1:/dev/sdd --device n2:/dev/sdd");
  delete facade.jobs["pool.inspect"];
  await assert.rejects(run("pool add-device main --device n3:/dev/sdd"), {
    message: "n3 does not answer.",
    httpStatus: 409,
    next: "See why: muster why n3",
  });
});

test("the service's admission refuses to format a disk that is online, also in a dry run", async () => {
  const { run, summary } = open();
  await run("disk add data wwn:shared");
  await run("role create app --disk data");
  const before = summary();
  for (const option of ["", " --dry-run"])
    await assert.rejects(run(`disk format data${option}`), /'data' is online, so it needs no formatting/);
  assert.equal(summary(), before);
});
