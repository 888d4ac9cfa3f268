import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { nodesOf } from "../../../src/client/where.ts";
import { describePools, describeRoles } from "../../../src/core/index.ts";
import { cliName } from "../../../src/model/commands/nouns.ts";
import { MusterError } from "../../../src/model/errors.ts";
import type { Plan } from "../../../src/model/explanations.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import type { ProcedureOutcome } from "../../../src/model/procedures/declaration.ts";
import { serverRole } from "../api/servers.ts";
import { addReplicatedRole } from "./replicated-role.ts";
import { directory, file } from "./rows.ts";
import { STORED } from "./simulated-backups.ts";
import { openSite } from "./site.ts";

/** For each command of docs/reference/destructive-commands.md, --dry-run foretells what happens. */

const PAGE = readFileSync(new URL("../../../docs/reference/destructive-commands.md", import.meta.url), "utf8");
const [BACKUP, EXPORT] = [join(directory, "empty.json"), join(directory, "empty.yaml")];

/** The commands that prepare a row. */
const APP = [
  "role create app --preferred-owners n1,n3 -- /srv/app",
  "role create far --preferred-owners n3 -- /srv/far",
];
const VM = ["vm create web --rbd pool --size 1G", "vm stop web", "vm snapshot create web first"];
const RUNNING_VM = [...VM, "vm start web"];
const DISK = ["disk add data wwn:shared"];
const COPIES = ["disk create data --copy n1:/dev/sdb --copy n2:/dev/sdb"];
const DEVICES = ["n1", "n2", "n3"].map((node) => `--device ${node}:/dev/sdd`).join(" ");
const POOL = [`pool create main ${DEVICES}`];
const POOLED = [...POOL, "disk create data --size 1G", "disk snapshot create data nightly"];
const VOLUME = [...DISK, "volume add data"];
const USED_VOLUME = [...VOLUME, "role create app --volume data -- /srv/app"];
const SHARE = [
  `share user add alice --password-file ${file("password", "a password")}`,
  "share add docs --write alice",
];
const LUN = ["iscsi target add first", "iscsi disk add lun --target first --size 10M"];

const TARGET = [...DISK, "role create app --disk data -- /srv/app", "backup target add nas /mnt/nas"];
const IN_PLACE = `app --in-place --backup ${STORED.id}`;
const RESTORED = [...TARGET, `backup restore ${IN_PLACE}`];
const JOB = [...TARGET, "backup job add nightly --all"];

const ALONE = ["replica set orders n1 --asynchronous", "replica remove orders n2"];

type Case = readonly [before: readonly string[], args: string];

const CASES: Readonly<Record<string, readonly Case[]>> = {
  "cluster apply": [[["role create old", `cluster export ${EXPORT} --stored`, ...APP], `${EXPORT} --delete`]],
  "cluster restore": [[[`cluster backup ${BACKUP}`, ...APP], `${BACKUP} --delete`]],
  "kv delete": [[["kv set a 1"], "a"]],
  "iscsi disk remove": [[LUN, "lun"]],
  "share remove": [[SHARE, "docs"]],
  "share user remove": [
    [SHARE, "alice"],
    [[...SHARE, "share remove docs"], "alice"],
  ],
  "disk add": [[[], "data wwn:shared"]],
  "disk create": [[[], "data --copy n1:/dev/sdb --copy n2:/dev/sdb"]],
  "disk format": [[DISK, "data --force"]],
  "disk replace": [
    [COPIES, "data --copy n3:/dev/sdb --from n2"],
    [COPIES, "data --copy n3:/dev/sdb --from n1"],
  ],
  "disk use-copy": [[COPIES, "data --node n2 --force"]],
  "disk repair": [[[...DISK, "role create app --disk data -- /srv/app"], "data"]],
  "disk detach": [
    [["disk adopt data --drbd r0"], "data"],
    [["disk adopt data --drbd r0", "role create app --disk data --no-start -- /srv/app"], "data"],
    [POOLED, "data"],
  ],
  "disk remove": [
    [DISK, "data"],
    [[...DISK, "role create app --disk data -- /srv/app"], "data"],
    [POOLED, "data --erase"],
  ],
  "disk snapshot delete": [[POOLED, "data nightly"]],
  "pool create": [[[], "main --device n1:/dev/used --device n2:/dev/sdd --force"]],
  "pool add-device": [[POOL, "main --device n1:/dev/used --force"]],
  "pool remove-device": [
    [POOL, "main n3"],
    [POOLED, "main n3 --force"],
  ],
  "pool erase": [[[...POOLED, "resource delete data"], "main UNUSED"]],
  "pool delete": [
    [POOL, "main"],
    [POOLED, "main"],
  ],
  "backup restore": [
    [TARGET, IN_PLACE],
    [TARGET, "app --in-place"],
    [TARGET, "app"],
  ],
  "backup undo": [[RESTORED, "app"]],
  "backup discard": [[RESTORED, "app"]],
  "backup delete": [[TARGET, STORED.id]],
  "backup job set": [[JOB, "nightly --keep-daily 1"]],
  "backup target adopt": [[JOB, "nas"]],
  "backup target repair": [[JOB, "nas --accept-loss"]],
  "backup target remove": [
    [TARGET, "nas"],
    [JOB, "nas"],
  ],
  "replica promote": [[ALONE, "orders n1 --force"]],
  "replica rebuild": [[[], "orders n1"]],
  "replica remove": [
    [[], "orders n2"],
    [[], "orders n3"],
  ],
  "postgresql set": [[[], "orders work_mem=1MB"]],
  "postgresql detach": [[[], "orders --to /srv/main"]],
  "role take-over": [[["role create app --no-start --preferred-owners n3,n1 -- /srv/app"], "app"]],
  "volume remove": [
    [VOLUME, "data"],
    [USED_VOLUME, "data"],
  ],
  "vm delete": [
    [VM, "web --delete-files"],
    [RUNNING_VM, "web"],
  ],
  "vm snapshot revert": [
    [VM, "web first"],
    [RUNNING_VM, "web first"],
  ],
  "vm snapshot delete": [[VM, "web first"]],
  "role stop": [[APP, "app"]],
  "role restart": [[APP, "app"]],
  "role move": [
    [APP, "app --to n3"],
    [APP, "app"],
  ],
  "role delete": [
    [APP, "app"],
    [APP, "app --force"],
  ],
  "resource stop": [[APP, "'app program'"]],
  "resource restart": [[APP, "'app program'"]],
  "resource fail": [[APP, "'app program'"]],
  "resource delete": [
    [APP, "'app program'"],
    [APP, "'app program' --force"],
  ],
  "resource set": [[APP, "'app program' --possible-owners n3"]],
  "node drain": [
    [APP, "n1"],
    [[...APP, "resource set 'app program' --possible-owners n1"], "n1"],
  ],
  "cluster stop": [[APP, ""]],
  "vm stop": [[RUNNING_VM, "web"]],
  "volume move": [[USED_VOLUME, "data --to n3"]],
  "volume maintenance": [[USED_VOLUME, "data"]],
};

/** The first owner of a new role is drawn by its id, which a preview cannot know. Here those roles are offline. */
const placeOf = (state: string, node: string | null): string => (state === "Offline" ? state : `${state} on ${node}`);

async function compare(name: string, [before, args]: Case, isDegraded: boolean): Promise<void> {
  const site = openSite();
  const muster = (line: string): Promise<string> => site.muster(parseCommandLine(line));
  const server = name.startsWith("share") ? "file-server" : name.startsWith("iscsi") ? "iscsi-target" : null;
  if (server !== null) for (const one of serverRole("server", server, "192.0.2.61")) await site.facade.command(one);
  if (/^(replica|postgresql) /.test(name)) await addReplicatedRole(site.facade, ["n3", "n1", "n2"]);
  for (const line of before) await muster(line);
  if (isDegraded) site.facade.loseLastNode();
  const roles = (): Record<string, string> =>
    Object.fromEntries(
      describeRoles(site.facade.state()).map((role) => [
        role.name,
        placeOf(role.state, nodesOf(role).toSorted().join(", ") || null),
      ]),
    );
  const [summary, expected] = [site.summary(), roles()];
  const refusalOf = (error: unknown): MusterError => MusterError.from(error);
  const unused = (): string => describePools(site.facade.state())[0]!.unusedVolumes[0]!.volume;
  const line = `${name} ${args.replace("UNUSED", unused)}`;
  const preview = await muster(`${line} --dry-run --json`).catch(refusalOf);
  assert.deepEqual([site.summary(), roles()], [summary, expected], `the dry run of ${line} has changed something`);
  const real = await muster(`${line} --timeout 1s`).catch(refusalOf);
  if (preview instanceof MusterError) {
    assert.doesNotMatch(preview.message, /there is no such|Internal error/);
    assert.equal(real instanceof MusterError ? real.message : "accepted", preview.message, line);
    return assert.deepEqual(
      [site.summary(), roles()],
      [summary, expected],
      `${line} was refused, and changed something`,
    );
  }
  // A command that only waits in vain has had its effect.
  if (real instanceof MusterError) assert.match(real.code, /TIMEOUT|NOT_AS_ASKED/, `${line}: ${real.message}`);
  const answer = JSON.parse(/^[{[][^]*^[}\]]/m.exec(preview)![0]) as Partial<Plan> & Partial<ProcedureOutcome>;
  for (const step of answer.steps ?? []) {
    assert.ok(String(real).includes(`Done: ${step}`), `${line} has not done: ${step}`);
    delete expected[/^Delete the role '([^']+)'/.exec(step)?.[1] ?? ""];
  }
  const { groups = [], durationMs = 0 } = answer.plan ?? answer;
  site.facade.passTime(durationMs);
  for (const { group, after, ownerNode } of groups) {
    if (after === null) delete expected[group];
    else expected[group] = placeOf(after, ownerNode);
  }
  assert.deepEqual(roles(), expected, line);
}

test("the page and this test list the same commands", () => {
  const listed = [...PAGE.matchAll(/^\| `muster ([^`]+)` \|/gm)].map(([, name]) => name!);
  // `backup prune` runs without a cluster. Its dry run is in test/backups/records.test.ts.
  assert.deepEqual(listed.toSorted(), [...Object.keys(CASES).map(cliName), "backup prune"].toSorted());
});

for (const [name, cases] of Object.entries(CASES))
  for (const isDegraded of [false, true])
    test(`${name}, ${isDegraded ? "with a node down" : "in a healthy cluster"}`, async () => {
      for (const one of cases) await compare(name, one, isDegraded);
    });
