import assert from "node:assert/strict";
import { test } from "node:test";
import { describeOperations, lockDuties, operationDuties, operationOn } from "../../../src/core/index.ts";
import { runningOperations } from "../../../src/core/index.ts";
import { Repository } from "../../../src/drivers/backups/repository.ts";
import { activities, recoveryOfActivity } from "../../../src/model/activities.ts";
import type { Activity, ActivityName } from "../../../src/model/activities.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { PROCEDURE_NAMES } from "../../../src/model/procedures/index.ts";
import { commandsIn, problemOf } from "../../support/next-lines.ts";
import { casesOf } from "../../support/sample.ts";
import { withTarget } from "./backup-rows.ts";
import { holdAt } from "./holding.ts";
import { rows } from "./procedure-rows.ts";
import { inputOf } from "./rows.ts";
import { openSite } from "./site.ts";
import type { Site } from "./site.ts";

/** The title and the recovery of an interrupted operation are derived from ids, so they follow renames. */

const run = async (site: Site, ...lines: string[]): Promise<void> => {
  for (const line of lines) await site.muster(parseCommandLine(line));
};

/** n1 is restarted, and the orderer records that. */
async function interrupt({ facade }: Site): Promise<void> {
  facade.changeView([2, 1, 1]);
  for (const duty of [...operationDuties(facade.state()), ...lockDuties(facade.state())]) facade.commit(duty);
}

const lastOf = ({ facade }: Site) => describeOperations(facade.state()).findLast(({ kind }) => kind === "procedure")!;

function assertPastes(recovery: string): void {
  for (const command of commandsIn(recovery)) assert.equal(problemOf(command), null, command);
}

test("the restore of a deleted role is recovered under the name that it has got since", async (context) => {
  const site = openSite();
  await withTarget(site);
  // The simulated backup has the present configuration of its role.
  const manifest = await Repository.prototype.manifest(undefined as never);
  context.mock.method(Repository.prototype, "manifest", async () => manifest);
  await run(site, "role delete app --force");
  const hold = holdAt(site, (step) => step === "backup.replace stage");
  const restore = site.client.procedure("backup restore", { role: "app", inPlace: true });
  await Promise.race([hold.reached, restore]);
  await interrupt(site);
  await run(site, "role rename app 'my shop'");
  assert.match(await site.muster(["events", "--role", "my shop"]), /Operation \d+ \(Restore the role .* has failed/);
  try {
    for (const command of commandsIn(lastOf(site).recovery!)) await run(site, command.replace("muster ", ""));
    assert.equal((await site.client.ask("role show", "my shop")).state, "Online");
  } finally {
    hold.release();
    await restore.catch(() => undefined);
  }
});

for (const name of casesOf(PROCEDURE_NAMES))
  test(`${name} can be recovered after an interruption and a rename`, async () => {
    for (const row of (rows[name] ?? []).filter(({ error }) => error === undefined)) {
      const site = openSite();
      await row.before?.(site);
      const hold = holdAt(site, (step) => step === "operation.finish");
      const outcome = site.client.procedure(name, inputOf(name, row) as never);
      if ((await Promise.race([hold.reached, outcome.then(() => null)])) === null) continue;
      await interrupt(site);
      const before = lastOf(site);
      const { groups, resources, operations } = site.facade.state().tables;
      const { subject } = operations.get(String(before.id))!.activity!;
      const id = subject?.id ?? "";
      assertPastes(before.recovery!);
      // The title of a volume has the volume's name, which cannot change.
      if ((groups.has(id) || resources.has(id)) && !name.startsWith("volume")) {
        const renamed = groups.has(id)
          ? ({ verb: "group.set", group: id } as const)
          : ({ verb: "resource.set", resource: id } as const);
        site.facade.commit({ ...renamed, name: "new name" });
        const { title, recovery } = lastOf(site);
        assert.match(title, /'new name'/);
        assertPastes(recovery!);
        assert.doesNotMatch(recovery!, new RegExp(`muster (?:[a-z-]+ ){2,3}${subject!.name}(?: |$)`));
      }
      hold.release();
      await outcome;
    }
  });

test("every recovery quotes its values", () => {
  const odd = "it's; $(odd)";
  const values = Object.fromEntries(
    ["name", "domain", "node", "pool", "id", "disk", "snapshot"].map((key) => [key, odd]),
  );
  for (const name of Object.keys(activities) as ActivityName[]) {
    if (activities[name].recovery === undefined) continue;
    const all = { subject: odd, unlocks: odd, roles: [odd], options: [odd], removal: [["rm", odd]] };
    const recovery = recoveryOfActivity({ name, values, ...all });
    assert.doesNotMatch(recovery.replaceAll(String.raw`'it'\''s; $(odd)'`, ""), /odd|undefined/, name);
  }
});

async function record({ facade }: Site, activity: Activity<string>, status: "failed" | "succeeded"): Promise<void> {
  await facade.command({ verb: "procedure.begin", node: "n1", incarnation: 1, token: "t", activity });
  const { id } = runningOperations(facade.state()).at(-1)!;
  await facade.command({ verb: "operation.finish", id, status, result: "Over.", isInterrupted: status === "failed" });
}

test("a success resolves the interruption of the same role, and not of one that had its name", async () => {
  const site = openSite();
  await run(site, "role create files");
  await record(site, { name: "backup restore", subject: "files" }, "failed");
  await run(site, "role rename files docs", "role create files");
  await record(site, { name: "backup restore", subject: "files" }, "succeeded");
  assert.notEqual(operationOn(site.facade.state(), "docs"), undefined);
  assert.equal(operationOn(site.facade.state(), "files"), undefined);
  await record(site, { name: "backup restore", subject: "docs" }, "succeeded");
  assert.equal(operationOn(site.facade.state(), "docs"), undefined);
});

test("a recovery never names a later role with the name of a deleted one", async () => {
  const site = openSite();
  await run(site, "role create web");
  await record(site, { name: "vm clone", subject: "web", values: { clone: "copy" }, roles: ["copy"] }, "failed");
  await record(site, { name: "role create", subject: "lost" }, "failed");
  await run(site, "role create copy", "role create lost");
  const { problems } = await site.client.ask("cluster show");
  assert.match(problems.join("\n"), /Clone 'web' as 'copy'/);
  assert.doesNotMatch(JSON.stringify(problems), /Create the role 'lost'/);
  assert.doesNotMatch(describeOperations(site.facade.state())[0]!.recovery!, /role delete/);
});

test("an operation of level 7 keeps its texts, follows a rename, and is resolved by a success", async () => {
  const site = openSite();
  await run(site, "role create web");
  const state = site.facade.state();
  const recovery = "muster vm snapshot revert web web";
  const procedure = { token: "t", incarnation: 1, subject: "web", recovery, isInterrupted: true } as const;
  const outcome = { status: "failed", result: "Lost.", beganAtWallMs: 0, finishedAtWallMs: 1 } as const;
  const title = "Revert to the snapshot 'web' of 'web'";
  state.begin("configure");
  state.tables.operations.put("1", {
    id: 1,
    kind: "procedure",
    resource: null,
    node: "n1",
    title,
    procedure,
    ...outcome,
  });
  state.commit();
  await run(site, "role rename web revert", "role rename revert www");
  assert.equal(lastOf(site).title, "Revert to the snapshot 'web' of 'www'");
  assert.equal(lastOf(site).recovery, "muster vm snapshot revert www web && muster operation dismiss 1");
  await record(site, { name: "vm snapshot revert", subject: "www", values: { snapshot: "web" } }, "succeeded");
  assert.equal(operationOn(state, "www"), undefined);
});
