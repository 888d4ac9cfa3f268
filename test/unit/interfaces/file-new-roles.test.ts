import assert from "node:assert/strict";
import { test } from "node:test";
import { stringify } from "yaml";
import { parseHypotheses } from "../../../src/cli/hypotheses.ts";
import { createProgram } from "../../../src/cli/program.ts";
import { describeDocument, destinationAsCopy } from "../../../src/core/index.ts";
import type { Command } from "../../../src/model/commands/index.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { REPLICAS_ROOT } from "../../../src/model/replicas/postgresql.ts";
import { composeOf, pinnedImage } from "./container-rows.ts";
import { IMAGE, openFileSite, POOL } from "./file-site.ts";
import type { FileSite } from "./file-site.ts";
import { rows } from "./procedure-rows.ts";
import { comparable, file } from "./rows.ts";

/** `role create` and an entry with the same options give the same database, or are refused for the same reason. */

interface Case {
  readonly before?: ((site: FileSite) => Promise<unknown>) | undefined;
  readonly line: string;
  readonly error?: RegExp | undefined;
  /** The file also lists the roles that exist. */
  readonly hasOthers?: true;
}

const AT = "--address 192.0.2.60";
const REPLICATED = `--template postgresql-15 --replicas 1 ${AT}`;
const COMPOSE = file("new-role.yaml", composeOf("web", "db"));
const STORAGE = [POOL, "disk create spare --size 32M", "volume add --name data --size 32M --no-wait"];

const after = (lines: readonly string[], line: string, error?: RegExp): Case => ({
  before: (site) => site.run(...STORAGE, ...lines),
  line,
  error,
});
/** A renamed role keeps the usual places. */
const renamed = (options: string): Case => ({
  ...after(
    [`role create a --no-wait ${options.replace(AT, "--address 192.0.2.59")}`, "role rename a b"],
    `a ${options}`,
  ),
  hasOthers: true,
});

async function withNetwork({ facade }: FileSite): Promise<void> {
  for (const id of [1, 2, 3]) {
    const interfaces = [
      { adapter: "eth0", hardwareAddress: "", defaultGateway: true, addresses: [`192.0.2.${id}/24`] },
    ];
    await facade.command({ verb: "network.discover", node: `n${id}`, interfaces });
  }
}

/** The workloads and places that the rows lack. */
const MORE: readonly Case[] = [
  ...[
    // The command leaves an empty role offline, and an entry must state that.
    "a --no-start Priority=low",
    `a ${AT}`,
    "a --size 32M",
    `a --address 192.0.2.60/24 --instances all --user www -- /srv/shop`,
    "a --no-start --disk SPARE:/var/a/inner --size 32M CurrentDirectory=/srv -- /srv/shop",
    "a --size 32M --unit redis-server --preferred-owners n2,n1",
    `a ${AT} --port 81 --unit nginx RestartThreshold=5`,
    "a --script /srv/control --user www --volume data",
    "a -- /ClusterStorage/data/shop",
    `a --template postgresql-15 --size 32M ${AT} --port 5444 --user pg`,
    `a --template mariadb --disk spare:/var/lib/maria ${AT}`,
    `a --template iscsi-target --size 32M ${AT}`,
    `a ${REPLICATED} --read-address 192.0.2.99 --preferred-owners n3`,
    `a ${REPLICATED} --port 5444 Priority=high Directory=/srv/orders`,
    `a --image ${IMAGE} --size 32M ${AT} --publish 80:8080 --keep /app -- serve --fast`,
    `a --image ${IMAGE} --port 80 --volume data`,
    `a --compose ${COMPOSE} ${AT} --size 32M`,
  ].map((line) => after([], line)),
  renamed("--size 32M -- /srv/shop"),
  renamed(`--template file-server --size 32M ${AT}`),
  renamed(REPLICATED),
  after(["node pause n1"], `a ${REPLICATED}`),
  after(["volume add --cephfs tank --no-wait"], "a --template scale-out-file-server --volume tank"),
  after([], "a --template scale-out-file-server --volume data", /is on NFS/),
  after([], "a --pool main", /it needs a size/),
  after([], "a --disk none", /'none'/),
  after([], "a -- /ClusterStorage/none/shop", /'none'/),
  { before: withNetwork, line: "a --address 192.0.2.60/25", error: /Leave out \/25/ },
  after([], "a --read-address 192.0.2.99", /needs the template postgresql/),
  after([], "a --template postgresql-15 --replicas 1", /clients need an address/),
  after([], `a ${REPLICATED} --size 32M`, /each replica has its data on its own node/),
  after([], `a ${REPLICATED.replace("--replicas 1", "--replicas 3")}`, /need 4 nodes/),
  after(["node pause n1"], `a ${REPLICATED} --preferred-owners n1`, /On n1: it is paused/),
];

/** The file that a person would write for the line, and the options of `cluster apply`. */
function fileFor(line: string, others: object = {}): readonly [text: string, options: string] {
  const [name, ...args] = parseCommandLine(line);
  const entry: Record<string, unknown> = {};
  const properties: Record<string, string> = {};
  for (let word = args.shift(); word !== undefined; word = args.shift()) {
    const [, property, text] = /^(\w+)=(.*)$/.exec(word) ?? [];
    const key = word.slice("--".length);
    if (property !== undefined) properties[property] = text!;
    else if (word === "--") entry["program"] = args.splice(0);
    else if (key === "no-start") entry["online"] = false;
    else if (key === "no-wait" || key === "force") continue;
    else if ((args[0] ?? "--").startsWith("--")) entry[key] = true;
    else entry[key] = key in entry ? [entry[key], args.shift()].flat() : args.shift();
  }
  const roles = { ...others, [name!]: { ...entry, properties } };
  return [stringify({ version: 3, roles }), line.includes("--force") ? "--force" : ""];
}

async function siteFor({ before }: Case): Promise<FileSite> {
  const site = await openFileSite();
  site.facade.answers.examine = () => ({ before: null, after: null });
  await before?.(site);
  return site;
}

/** With what the nodes were asked to change. */
function databaseOf({ facade, calls }: FileSite): object {
  return { calls, rows: JSON.parse(comparable(facade.durable())) as unknown };
}

const titleOf = ({ line, hasOthers }: Case): string =>
  `role create ${line.replace(/\S+\/(?=\S+\.yaml)/, "")}${hasOthers ? ", after a rename" : ""}`;

for (const one of [...rows["role create"]!, ...MORE] as readonly Case[])
  test(titleOf(one), async () => {
    const commanded = await siteFor(one);
    const line = `role create ${one.line.includes("--no-wait") ? one.line : one.line.replace(" ", " --no-wait ")}`;
    const refusal = await commanded.run(line).then(() => null, MusterError.from);
    assert.match(refusal?.message ?? "", one.error ?? /^$/);
    const expected = databaseOf(commanded);
    const applied = await siteFor(one);
    const written = fileFor(one.line, one.hasOthers && (await applied.values()).roles);
    if (one.error === undefined) await applied.apply(...written);
    else assert.match(await applied.refused(...written), one.error);
    assert.deepEqual(databaseOf(applied), expected);
  });

test("what-if plans the commands that role create then sends", async () => {
  const lines = [
    `a --template file-server --size 32M ${AT}`,
    `a --template file-server --disk spare ${AT}`,
    "a --no-start Priority=low StopTimeout=5s -- /srv/shop",
    `a --image ${pinnedImage("1")} --disk spare --port 80`,
  ];
  for (const line of lines) {
    const site = await siteFor(renamed(`--template file-server --size 32M ${AT}`));
    const args = parseCommandLine(`role create ${line.replace(" ", " --no-wait ")}`);
    const planned = await parseHypotheses(args, { create: createProgram, options: {} });
    const sent: Command[] = [];
    const send = site.facade.command.bind(site.facade);
    site.facade.command = (command, ...rest) => (sent.push(command), send(command, ...rest));
    await site.muster(args);
    const changes = sent.filter(({ verb }) => /^(group|resource)\.|^disk\.allocate$/.test(verb));
    const asJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value));
    assert.deepEqual(asJson(planned), asJson(changes.map((command) => ({ what: "command", command }))), line);
  }
});

test("what-if shows the dry run of a replicated role", async () => {
  const site = await siteFor({ line: "" });
  const before = site.summary();
  assert.match(await site.run(`what-if role create a ${REPLICATED}`), /Make n2 its replica/);
  assert.equal(site.summary(), before);
});

test("a restored copy avoids the places that a renamed role has kept, as role create does", async () => {
  const copyAsA = async (options: string) => {
    const site = await siteFor(renamed(options));
    const saved = describeDocument(site.facade.state()).roles!["b"]!;
    const fresh = { uuid: "", dataId: "d", credential: "key" };
    const { document } = destinationAsCopy(site.facade.state(), saved, { from: "b", to: "a" }, fresh);
    return document.resources!;
  };
  assert.equal((await copyAsA("--size 32M -- /srv/shop"))["a-data"]!.properties!["MountPoint"], "/srv/a-2");
  const { Directory, Port } = (await copyAsA(REPLICATED))["a database"]!.properties!;
  assert.deepEqual([Directory, Port], [`${REPLICAS_ROOT}/a-2`, 5433]);
});
