import assert from "node:assert/strict";
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { checkOut, nodeOf } from "../../scripts/releases.ts";
import { createSqliteDatabase } from "../../src/consensus/database/sqlite.ts";
import { PROTOCOL_VERSION, releaseOfLevel } from "../../src/model/version.ts";
import type { ClusterView } from "../../src/model/views.ts";
import { clusterPaths } from "../../src/service/directory/cluster-files.ts";
import { lendDependencies, publishWorkingTree, WITHOUT_HISTORY } from "../packaging/sources.ts";
import { LONG } from "../support/sample.ts";
import { Launcher } from "./support/launcher.ts";
import { MUSTER, ROOT, Sandbox } from "./support/sandbox.ts";
import type { CommandResult } from "./support/sandbox.ts";

/** `muster try --directory` on the state of the previous release: it opens, or the terminal shows why it does not. */

const ADDRESS = "127.0.62.1";
const NODES = ["n1", "n2", "n3"];
const PREVIOUS = releaseOfLevel(PROTOCOL_VERSION - 1)!;
const SOURCES = { MUSTER_BUILT: "" };
const sandbox = new Sandbox(ADDRESS);
afterEach(() => sandbox.killAll());
after(() => sandbox.dispose());

const stored = sandbox.path("home", "stored");
const argsFor = (directory: string) => ["try", "--directory", directory, "--address", ADDRESS, "--", "sleep", "100000"];

function start(program: string, directory: string, node = process.execPath): Promise<Launcher> {
  const command = [node, program, ...argsFor(directory)];
  return Launcher.start(sandbox, { directory, command, environment: SOURCES });
}

before(async () => {
  const release = sandbox.path("home", "previous");
  checkOut(ROOT, PREVIOUS, release, ["bin", "src", "*.json"]);
  const launcher = await start(join(release, "bin/muster.js"), stored, nodeOf(release));
  await launcher.json("role", "set", "sleep", "Description=stored");
  assert.equal(await launcher.interrupt(), 0);
});

function copyOfState(): string {
  const directory = mkdtempSync(sandbox.path("home", "state-"));
  cpSync(stored, directory, { recursive: true });
  return directory;
}

/** Changes the rows of a table in every node's database. */
async function editRows(directory: string, table: string, change: (row: object) => unknown): Promise<void> {
  for (const node of NODES) {
    const database = createSqliteDatabase({ path: clusterPaths.database(directory, node) });
    const { rows, applied } = await database.open();
    const changes = rows
      .filter((row) => row.table === table)
      .map((row) => ({ ...row, value: JSON.stringify(change(JSON.parse(row.value) as object)) }));
    assert.ifError(await new Promise((resolve) => database.write({ apply: { upTo: applied, changes } }, resolve)));
    await database.close();
  }
}

async function refusalOf(result: Promise<CommandResult>, exitCode: number): Promise<string> {
  const { exitCode: code, stderr } = await result;
  assert.equal(code, exitCode, stderr);
  assert.doesNotMatch(stderr, /not all nodes started within|starts it again/);
  await sandbox.assertNothingLeft();
  return stderr;
}

test("a clone opens a state of the previous level, and raises it", async () => {
  const launcher = await start(MUSTER, copyOfState());
  const level = async () => (await launcher.get<ClusterView>("/v1/cluster")).properties["ClusterFunctionalLevel"];
  assert.equal(await level(), PREVIOUS.level);
  await launcher.healthy();
  await launcher.json("cluster", "upgrade");
  assert.equal(await level(), PROTOCOL_VERSION);
  const role = await launcher.group("sleep");
  assert.deepEqual([role.state, role.properties["Description"]], ["Online", "stored"]);
  assert.equal(await launcher.interrupt(), 0);
});

test("a state of an earlier level is refused, with the release that raises it", async () => {
  const directory = copyOfState();
  await editRows(directory, "cluster", (row) => ({ ...row, level: PREVIOUS.level - 1 }));
  const text = await refusalOf(sandbox.muster(argsFor(directory)), 78);
  assert.ok(text.includes(`The cluster is at functional level ${PREVIOUS.level - 1},`), text);
  assert.ok(text.includes(`Run release ${PREVIOUS.version} on all nodes first`), text);
});

test("a state of a later level is refused", LONG, async () => {
  const directory = copyOfState();
  await editRows(directory, "cluster", (row) => ({ ...row, level: PROTOCOL_VERSION + 1 }));
  const text = await refusalOf(sandbox.muster(argsFor(directory)), 78);
  assert.ok(text.includes(`Install a release that supports level ${PROTOCOL_VERSION + 1}`), text);
});

test("a state whose copies are all damaged is refused, with their names", LONG, async () => {
  const directory = copyOfState();
  for (const node of NODES) writeFileSync(clusterPaths.database(directory, node), "damaged ".repeat(1_024));
  const text = await refusalOf(sandbox.muster(argsFor(directory)), 106);
  assert.match(text, /lost their copy of the Cluster Database.* nodes\/n1\/database\.sqlite\.damaged-1, nodes\/n2/);
});

test("a state without the directories of its nodes is refused, without a stack", LONG, async () => {
  const directory = copyOfState();
  for (const node of NODES.slice(1)) rmSync(clusterPaths.node(directory, node), { recursive: true });
  writeFileSync(clusterPaths.database(directory, "n1"), "damaged ".repeat(1_024));
  assert.match(await refusalOf(sandbox.muster(argsFor(directory)), 106), /lost their copy of the Cluster Database/);
});

test("a node that exits while the cluster forms fails the start, with its exception", LONG, async () => {
  const directory = copyOfState();
  const environment = { ...SOURCES, NODE_OPTIONS: `--import ${new URL("support/failing-view.ts", import.meta.url)}` };
  const text = await refusalOf(sandbox.muster(argsFor(directory), { environment }), 1);
  assert.match(text, /Node n\d exited while it was starting: Error: a planted exception\n.*service\.log/);
});

for (const [name, make] of Object.entries(WITHOUT_HISTORY))
  test(`${name} builds and runs, and names the release that it cannot upgrade from`, LONG, async () => {
    const repository = sandbox.path("home", "repository");
    if (!existsSync(repository)) publishWorkingTree(repository);
    const tree = sandbox.path("home", name.replaceAll(" ", "-"));
    make(`file://${repository}`, tree);
    lendDependencies(tree);
    const built = await sandbox.run(process.execPath, [join(tree, "scripts/build.ts"), "--quick"]);
    assert.equal(built.exitCode, 0, built.stderr);
    assert.ok(built.stderr.includes(`cannot upgrade a cluster of release ${PREVIOUS.version}`), built.stderr);

    const [program, directory] = [join(tree, "bin/muster.js"), copyOfState()];
    for (const MUSTER_BUILT of ["", "1"]) {
      const options = { environment: { MUSTER_BUILT } };
      const text = await refusalOf(sandbox.run(process.execPath, [program, ...argsFor(directory)], options), 78);
      assert.ok(text.includes(`supports only level ${PROTOCOL_VERSION}.`), text);
      assert.match(text, new RegExp(`lacks the core of release ${PREVIOUS.version}.*: git fetch --unshallow`));
    }
    const command = [process.execPath, program, "try", "--address", ADDRESS, "--", "sleep", "100000"];
    const launcher = await Launcher.start(sandbox, { command, environment: { MUSTER_BUILT: "1" } });
    assert.equal(await launcher.interrupt(), 0);
  });
