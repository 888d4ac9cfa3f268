import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command as Program } from "commander";
import { createProgram } from "../../../src/cli/program.ts";
import {
  changesBackTo,
  describeBackup,
  describeDocument,
  describeRoles,
  destinationAsBefore,
  isIncidentOver,
  withFreeNames,
  withUnits,
} from "../../../src/core/index.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { file } from "./rows.ts";
import { PASSWORD, STORED } from "./simulated-backups.ts";
import { openSite, TOKEN } from "./site.ts";

/**
 * Every `rename` command against all that stores or shows the name. Each row names its object `elder`, and refers to it
 * in every way. After the rename to `newer`, that word must be gone from the database and the metrics.
 */

async function open() {
  const site = openSite({ isAudited: true });
  const run = (line: string) => site.muster(parseCommandLine(line));
  const get = async (path: string) => {
    const response = await fetch(`${site.url}/${path === "metrics" ? "" : "v1/"}${path}`, {
      headers: { authorization: `Bearer ${TOKEN}` },
    });
    return response.text();
  };
  for (const id of [1, 2, 3]) {
    const interfaces = [{ adapter: "eth0", hardwareAddress: "", addresses: [`10.0.0.${id}/24`], defaultGateway: true }];
    await site.facade.command({ verb: "network.discover", node: `n${id}`, interfaces });
  }
  await run("pool create main --device n1:/dev/sdd --device n2:/dev/sdd");
  const values = async (name: string) => (await site.client.ask("resource show", name)).privateProperties;
  return { ...site, run, get, values, state: site.facade.state() };
}
type Cluster = Awaited<ReturnType<typeof open>>;
type Step = string | ((cluster: Cluster) => Promise<unknown>);

interface Row {
  readonly before?: readonly Step[];
  /** It is repeated after the rename, with another address. */
  readonly create?: string;
  readonly references?: readonly Step[];
  /** Where the former name stays: places of data, and what clients know. */
  readonly stays?: RegExp;
  /** Checks the renamed object, and the new one with its former name. */
  readonly check?: (cluster: Cluster) => Promise<void>;
}

const APP = "role create app --address 10.0.0.50 --no-wait -- /srv/app";
const SERVER = "--template file-server --size 1G --address 10.0.0.60 --no-wait";

async function withBackup({ client, facade, state }: Cluster): Promise<void> {
  await client.procedure("backup target add", { name: "nas", repository: "sftp:backup@nas:/old", password: PASSWORD });
  await client.procedure("backup job add", { name: "nightly", roles: ["elder"] });
  const roleId = `${STORED.clusterId}/${state.groupIdNamed("elder")}`;
  await facade.command({ verb: "backup.adopt", target: "nas", backups: [{ ...STORED, roleId, snapshots: [] }] });
}

async function withIncident({ facade }: Cluster): Promise<void> {
  await facade.command({ verb: "alert.create", name: "pager", to: "https://pager.example/" });
  const key = { kind: "healthCheck", node: "", group: "elder", resource: "elder server", subject: "elder" };
  const rest = { id: "1.1.0", text: "", reportedMs: 1, changedMs: 1, isFlapping: false, end: null, isEnded: false };
  await facade.command({ verb: "alert.sent", alert: "pager", event: "1.1.0", incidents: [{ ...key, ...rest }] });
}

const ROWS: Readonly<Record<string, Row | "refused">> = {
  role: {
    before: [APP],
    create: `role create elder ${SERVER}`,
    references: [
      "role move elder --no-wait",
      "user create ann --access Operate --roles elder",
      "affinity create apart --type DifferentNode --roles elder,app",
      "start-order create first --roles elder",
      "role set app --starts-after elder",
      withBackup,
      withIncident,
    ],
    stays: /\/srv\/elder|ServerName\W+elder/g,
    async check({ run, get, values, state }) {
      assert.equal((await values("elder-data"))["MountPoint"], "/srv/elder-2");
      assert.equal((await values("elder server"))["ServerName"], "elder-2");
      for (const line of ["user show ann", "affinity show apart", "start-order show first", "backup list newer"]) {
        const text = await run(line);
        assert.match(text, /newer/, line);
        assert.doesNotMatch(text, /elder/, line);
      }
      await assert.rejects(run("backup restore elder --in-place"), /no backup of role 'elder'/);
      await assert.rejects(run(`backup restore elder --in-place --backup ${STORED.id}`), /--from newer/);
      assert.match(await run("events --resource 'newer server'"), /'elder server' was created/);
      assert.match(await get("metrics"), /outages_total\S*"elder"\} 0\n.*outages_total\S*"newer"\} 1\n/);
      const { incidents } = state.tables.alerts.get(state.tables.alerts.keys()[0]!)!;
      assert.equal(isIncidentOver(state, incidents![0]!), false);
    },
  },
  resource: {
    create: "disk create elder --size 1G",
    references: ["role create app --disk elder:/srv/app --no-wait -- /srv/app"],
    async check({ run }) {
      assert.match(await run("events --resource newer"), /'elder' was created/);
      assert.doesNotMatch(await run("events --resource elder"), /'app'/);
    },
  },
  vm: {
    create: "vm create elder --rbd p --path /srv/guests --size 1G --no-wait",
    stays: /p\/elder-disk0|guests\/elder/g,
    async check({ values }) {
      const { CreatedFiles } = await values("elder machine");
      assert.deepEqual(CreatedFiles, ["rbd:p/elder-2-disk0", "/srv/guests/elder-2"]);
    },
  },
  share: {
    before: [`role create files ${SERVER}`],
    create: "share add elder --write everyone",
    references: ["resource set 'files server' 'SambaOptions=elder/hosts allow=10.0.0.9'"],
    stays: /files\/elder/g,
    async check({ client }) {
      const paths = (await client.ask("share list"))[0]!.shares.map(({ name, path }) => `${name} ${path}`);
      assert.deepEqual(paths.sort(), ["elder /srv/files/elder-2", "newer /srv/files/elder"]);
    },
  },
  network: {
    before: ["network rename 'Network 1' elder", APP, ({ facade }) => facade.addVolume()],
    references: [
      "cluster set MigrationNetwork=elder",
      "resource set 'app address' Network=elder",
      "resource set 'data volume server' Network=elder",
      "role restart app --no-wait",
    ],
    check: async ({ client }) => assert.deepEqual((await client.ask("role show", "app")).restartPending ?? [], []),
  },
  cluster: {
    before: ["cluster rename elder"],
    check: async ({ get }) => assert.match(await get("metrics"), /cluster="newer"/),
  },
  site: {
    before: [APP],
    create: "site create elder --type Site",
    references: ["role set app PreferredSite=elder", "cluster set PreferredSite=elder"],
  },
  affinity: { before: [APP], create: "affinity create elder --type DifferentNode --roles app" },
  "start-order": {
    before: [APP],
    create: "start-order create elder",
    references: ["role set app --starts-after elder"],
  },
  alert: { create: "alert add https://10.0.0.60/ --name elder" },
  user: {
    create: "user create elder --access Full",
    // The restore of another cluster's backup must not create the user again under that name.
    stays: /"user elder"/g,
    references: [
      async ({ run, url }) => {
        const [, token] = /"token": "(.+?)"/.exec(await run("user token elder --json"))!;
        const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
        await fetch(`${url}/v1/groups`, { method: "POST", headers, body: '{"name":"theirs"}' });
      },
    ],
    async check({ get }) {
      assert.match(await get("audit?who=newer"), /theirs/);
      assert.doesNotMatch(await get("audit?who=elder"), /theirs/);
    },
  },
  node: "refused",
};

function nounsWithRename({ commands }: Program, noun = ""): string[] {
  return commands.flatMap((one) =>
    one.name() === "rename" ? noun : nounsWithRename(one, `${noun} ${one.name()}`.trim()),
  );
}

test("every rename command has a row", () => {
  assert.deepEqual(nounsWithRename(createProgram()).sort(), Object.keys(ROWS).sort());
});

for (const [noun, row] of Object.entries(ROWS))
  test(`${noun} rename`, async () => {
    const cluster = await open();
    const { run, get, facade, state } = cluster;
    if (row === "refused") return assert.rejects(run(`${noun} rename n1 newer`), /cannot be renamed.*--node newer/);
    const { before = [], create, references = [], stays = /^$/g } = row;
    for (const step of [before, create ?? [], references].flat())
      await (typeof step === "string" ? run(step) : step(cluster));
    const starts = () =>
      describeRoles(state)
        .map(({ id, generation, state: now }) => `${id} ${generation} ${now}`)
        .sort();
    const started = starts();
    await run(`${noun} rename ${noun === "cluster" ? "" : "elder"} newer`);
    assert.deepEqual(starts(), started);
    assert.match(facade.durable(), /newer/);
    const all = facade.durable() + (await get("metrics"));
    assert.match(all, /muster_groups/);
    assert.deepEqual(all.replaceAll(stays, "").match(/elder.{0,80}/g), null);
    if (create !== undefined) await run(create.replace("10.0.0.60", "10.0.0.61"));
    await row.check?.(cluster);
  });

test("the history and the failovers of a role are read under the names that it had", async (context) => {
  const { run, get, facade } = await open();
  await run(APP);
  const atMs = facade.wallTimeMs();
  await run("role rename app newer");
  const list = context.mock.method(facade.history, "list");
  const failovers = context.mock.method(facade.history, "failovers");
  const at = context.mock.method(facade.history, "at");
  for (const path of ["history?about=newer", "failovers?role=newer", `history/at?about=newer&atMs=${atMs}`])
    await get(path);
  assert.deepEqual(
    list.mock.calls.map((call) => call.arguments[0].about),
    ["app", "newer"],
  );
  assert.deepEqual(
    failovers.mock.calls.map((call) => call.arguments[0].groupId ?? call.arguments[0].group),
    [facade.state().groupIdNamed("newer"), "newer", "app"],
  );
  assert.equal(at.mock.calls[0]!.arguments[0].about, "app");
});

test("a file, or a backup without ids, from before a rename does not create the role twice", async () => {
  const { run, state } = await open();
  await run("vm create elder --rbd p --size 1G");
  const path = file("before-rename.yaml", JSON.stringify(withUnits(state, describeDocument(state))));
  const { ids: _ids, ...backup } = describeBackup(state);
  await run("role rename elder newer");
  await assert.rejects(run(`cluster apply ${path}`), /muster role rename newer elder/);
  assert.match(changesBackTo(state, backup, { deletes: false }).obstacles[0]!.problem, /now in role 'newer'/);
});

test("a role that is restored finds its disk under the name of a later rename", async () => {
  const { run, state } = await open();
  await run(`role create elder ${SERVER}`);
  const saved = destinationAsBefore(state, describeDocument(state).roles!["elder"]!);
  await run("role rename elder newer");
  await run("role delete newer --force");
  assert.equal(withFreeNames(state, saved, "newer").names["elder-data"], "newer-data");
});

test("a replicated role with a former name gets a read role and a directory of its own", async () => {
  const { run, values } = await open();
  const create = "role create elder --template postgresql-15 --replicas 1 --no-wait";
  await run(`${create} --address 10.0.0.70 --read-address 10.0.0.71`);
  assert.match(await run("role rename elder newer"), /'elder-read' is now 'newer-read'/);
  await run(`${create} --address 10.0.0.72 --read-address 10.0.0.73`);
  assert.equal((await values("elder database"))["Directory"], `${(await values("newer database"))["Directory"]}-2`);
});
