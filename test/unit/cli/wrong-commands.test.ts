import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { Command as Program, Option } from "commander";
import { createProgram } from "../../../src/cli/program.ts";
import { run } from "../../../src/cli/run.ts";
import { apiName } from "../../../src/model/commands/nouns.ts";
import { bagsOf, namedCommands, optionFields, optionOf, subjectOf } from "../../../src/model/commands/syntax.ts";
import type { NamedCommand } from "../../../src/model/commands/syntax.ts";
import { ErrorCatalogue, MusterError } from "../../../src/model/errors.ts";
import type { ErrorCode } from "../../../src/model/errors.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { quoteCommandLine } from "../../../src/model/text/command-line.ts";
import { casesOf } from "../../support/sample.ts";
import { FacadeOfCore } from "../api/facade.ts";
import { serveLocally } from "../api/local-api.ts";

/**
 * Every command with a wrong name, value, node or moment: the exit code, the sentence and the next step. The cases
 * follow from the commands as they are declared, so a new one is covered by itself.
 */

/** What there is in the cluster that is asked, by noun. */
const THERE: Readonly<Record<string, string>> = {
  role: "the web",
  resource: "web program",
  node: "n1",
  order: "back end",
  rule: "apart",
  site: "cellar",
  network: "Network 1",
  user: "ada",
  "second-factor": "ada",
  alert: "ops",
  realm: "corp",
  disk: "web program",
  volume: "data",
  pool: "main",
  operation: "1",
};
const WORLD: readonly string[] = [
  "role create 'the web' idle",
  "resource create 'web program' --role 'the web' --type 'Generic Application' CommandLine=true",
  "resource set 'web program' --possible-owners n1,n2",
  "resource create 'idle program' --role idle --type 'Generic Application' CommandLine=true",
  "role start 'the web'",
  "order create 'back end' --roles idle",
  "order create front --starts-after 'back end'",
  "rule create apart --type different-node --roles 'the web,idle'",
  "site create cellar --type rack",
  "node set n2 --site cellar",
  "node pause n3",
  "user create ada --access read --login ada",
  "user create eve --access operate --roles idle",
  "alert add https://example.com/a-secret --name ops",
  "realm add corp --type ldap --url ldaps://ldap.example.org",
];
const NOWHERE = "no such thing";
const WRONG = "!wrong!";

/**
 * Each declared command at a moment at which it is refused, and the code; null = there is no such moment, but for the
 * times without a majority.
 */
const REFUSED: Readonly<Record<string, readonly [line: string, code: ErrorCode] | null>> = {
  "role create": ["role create 'The Web'", "MUSTER_NAME_IN_USE"],
  "role set": ["role set idle --rename 'the web'", "MUSTER_NAME_IN_USE"],
  "role delete": ["role delete 'the web'", "MUSTER_GROUP_NOT_OFFLINE"],
  "role move": ["role move 'the web' --to n3", "MUSTER_NODE_NOT_AVAILABLE"],
  "role cancel": ["role cancel 'the web'", "MUSTER_NOTHING_TO_CANCEL"],
  "role start": null,
  "role stop": null,
  "role restart": null,
  "role hold": null,
  "role release": ["role release 'the web'", "MUSTER_NOT_ON_HOLD"],
  "resource create": [
    "resource create 'web program' --role idle --type 'Generic Application' CommandLine=true",
    "MUSTER_NAME_IN_USE",
  ],
  "resource set": ["resource set 'idle program' --rename 'web program'", "MUSTER_NAME_IN_USE"],
  "resource depend": ["resource depend 'web program' --needs 'web program'", "MUSTER_DEPENDENCY_CYCLE"],
  "resource delete": ["resource delete 'web program'", "MUSTER_RESOURCE_NOT_OFFLINE"],
  "resource move": ["resource move 'web program' --to-role idle", "MUSTER_RESOURCE_NOT_OFFLINE"],
  "resource start": null,
  "resource stop": null,
  "resource restart": null,
  "resource rollback": ["resource rollback 'web program'", "MUSTER_INVALID_ARGUMENT"],
  "disk cancel": ["disk cancel 'web program'", "MUSTER_INVALID_ARGUMENT"],
  "disk format": ["disk format 'web program'", "MUSTER_INVALID_ARGUMENT"],
  "disk take-over": ["disk take-over 'web program'", "MUSTER_INVALID_ARGUMENT"],
  "disk verify": ["disk verify 'web program'", "MUSTER_INVALID_ARGUMENT"],
  "disk use-copy": ["disk use-copy 'web program' --node n1", "MUSTER_INVALID_ARGUMENT"],
  "operation dismiss": ["operation dismiss 1", "MUSTER_OPERATION_NOT_FOUND"],
  "operation cancel": ["operation cancel 1", "MUSTER_OPERATION_NOT_FOUND"],
  "disk maintenance": null,
  "disk resume": ["disk resume 'web program'", "MUSTER_NOT_ON_HOLD"],
  "pool set": ["pool set main --verify-days 7", "MUSTER_INVALID_ARGUMENT"],
  "volume add": ["volume add 'web program'", "MUSTER_DISK_NOT_FOUND"],
  "volume remove": ["volume remove data", "MUSTER_VOLUME_NOT_FOUND"],
  "resource hold": null,
  "resource release": ["resource release 'web program'", "MUSTER_NOT_ON_HOLD"],
  "resource fail": ["resource fail 'idle program'", "MUSTER_RESOURCE_NOT_ONLINE"],
  "node set": ["node set n1 --addresses 10.0.0.1", "MUSTER_NO_HOST_CLUSTER"],
  "node drain": null,
  "node pause": ["node pause n3", "MUSTER_NODE_ALREADY_PAUSED"],
  "node resume": ["node resume n1", "MUSTER_NODE_NOT_PAUSED"],
  "node declare-off": null,
  "node clear-quarantine": null,
  "node prepare-stop": null,
  "node remove": ["node remove n1", "MUSTER_NODE_NOT_READY_TO_EVICT"],
  "order create": ["order create front", "MUSTER_NAME_IN_USE"],
  "order set": ["order set 'back end' --starts-after front", "MUSTER_START_ORDER_CYCLE"],
  "order delete": ["order delete 'back end'", "MUSTER_GROUP_SET_IN_USE"],
  "rule create": ["rule create apart --type same-node", "MUSTER_NAME_IN_USE"],
  "rule set": null,
  "rule delete": null,
  "site create": ["site create cellar --type site", "MUSTER_NAME_IN_USE"],
  "site set": ["site set cellar --in cellar", "MUSTER_INVALID_ARGUMENT"],
  "site delete": ["site delete cellar", "MUSTER_FAULT_DOMAIN_IN_USE"],
  "user create": ["user create Ada --access full", "MUSTER_NAME_IN_USE"],
  "user set": ["user set eve --login ada", "MUSTER_INVALID_ARGUMENT"],
  "user delete": null,
  "realm add": ["realm add Corp --type ldap --url ldaps://ldap.example.org", "MUSTER_NAME_IN_USE"],
  "realm set": ["realm set corp --url https://ldap.example.org", "MUSTER_INVALID_ARGUMENT"],
  "realm delete": null,
  "second-factor reset": ["second-factor reset ada", "MUSTER_SECOND_FACTOR_NOT_FOUND"],
  "alert add": ["alert add ops --to https://example.com", "MUSTER_NAME_IN_USE"],
  "alert set": ["alert set ops --to no-program", "MUSTER_INVALID_ARGUMENT"],
  "alert delete": null,
  "cluster set": null,
  "cluster hold": null,
  "cluster release": ["cluster release", "MUSTER_NOT_ON_HOLD"],
  "cluster balance": null,
  "cluster stop": null,
  "cluster start": null,
  "cluster upgrade": null,
  "update scan": ["update scan NodeOrder=n9", "MUSTER_NODE_NOT_FOUND"],
  "update run": ["update run CauPluginName=atp", "MUSTER_INVALID_ARGUMENT"],
  "update stop": ["update stop", "MUSTER_NO_UPDATE_RUN"],
  "update set": ["update set WarnAfter=2h StopAfter=1h", "MUSTER_INVALID_ARGUMENT"],
  "network set": ["network set 'Network 1' Role=none", "MUSTER_ONLY_INTERNAL_NETWORK"],
  "network link": ["network link 'Network 1'", "MUSTER_NO_HOST_CLUSTER"],
  "network unlink": ["network unlink 'Network 1'", "MUSTER_INVALID_ARGUMENT"],
};

interface Case {
  readonly words: readonly string[];
  readonly exitCode: number;
  /** What the message must name. */
  readonly names: string;
}

const leaves = (command: Program, path: readonly string[] = []): (readonly [string, Program])[] =>
  command.commands.length === 0
    ? [[path.join(" "), command]]
    : command.commands.flatMap((one) => leaves(one, [...path, one.name()]));
const programs = new Map(leaves(createProgram()).map(([path, command]) => [apiName(path), command]));

/**
 * Everything that a command must be given, with values that are right.
 *
 * @param but an option that is left out
 * @param changes with something to change, where a command needs that
 */
function complete({ verb, declaration, named }: NamedCommand, but?: string, changes = false): string[] {
  const parts = named.name.split(" ");
  const subject = subjectOf(declaration);
  if (subject === "name") parts.push("a new one");
  else if (subject !== null) parts.push(THERE[parts[0]!]!);
  const fields = optionFields({ verb, declaration, named });
  for (const [name, field] of fields) {
    const option = optionOf(name, field);
    if (field.isOptional || option === but) continue;
    const choice =
      typeof field.written === "object" && "choices" in field.written ? Object.keys(field.written.choices) : [];
    const special: Readonly<Record<string, string>> = { type: "Generic Application", needs: "none", node: "n1" };
    const value = choice[0] ?? special[option] ?? THERE["role"]!;
    parts.push(`--${option}`, value);
  }
  if (named.name === "volume add" && but !== "disk") parts.push("--disk", "spare");
  if (named.name === "resource create") parts.push("CommandLine=true");
  const canRename = fields.some(([name, field]) => optionOf(name, field) === "rename");
  const property =
    { update: "StopAfter=2h", realm: "--base=dc=org", pool: "--overcommit=150" }[parts[0]!] ?? "Description=new";
  if (changes && parts[1] === "set") parts.push(...(canRename ? ["--rename", "another"] : [property]));
  return parts;
}

/**
 * Reads the commands of a next step with the real command line. Words in capitals stand for what only the reader knows.
 */
function checkNext(next: string): void {
  for (const [, line] of next.matchAll(COMMAND)) {
    if (accepted.has(line!)) continue;
    const args = parseCommandLine(line!);
    const program = createProgram(args[0]);
    for (const [, command] of leaves(program)) command.action(() => undefined);
    if (args.at(-1) === "--help") args.pop();
    else program.parse(args, { from: "user" });
    let command: Program | undefined = program;
    for (const word of args) command = command?.commands.find((one) => one.name() === word) ?? command;
    assert.ok(command !== program || args.length === 0, `muster ${line}`);
    accepted.add(line!);
  }
}

/** Most errors give the same few commands, and each check creates a whole program. */
const accepted = new Set<string>();

const COMMAND = /\bmuster ((?:'[^']*'|[^'(),;.]|[.,](?=\S))+)/g;

/** Wrong values for each field, by how it is written. */
function wrongFields(one: NamedCommand): Case[] {
  return optionFields(one).flatMap(([name, field]): Case[] => {
    const option = optionOf(name, field);
    const args = [...complete(one, option), `--${option}`];
    const { written } = field;
    if (written === "length" || written === "count" || (typeof written === "object" && "choices" in written))
      return [{ words: [...args, WRONG], exitCode: 2, names: option }];
    const isName = JSON.stringify(field.schema).includes('"maxLength":64');
    const isOther = ["rename", "addresses", "name", "cephfs", "ceph-user"].includes(option) || written === "flag";
    return isName && !isOther ? [{ words: [...args, NOWHERE], exitCode: 105, names: NOWHERE }] : [];
  });
}

function wrongDeclared(one: NamedCommand): Case[] {
  const subject = subjectOf(one.declaration);
  const args = complete(one);
  const cases = wrongFields(one);
  if (subject !== null && subject !== "name")
    cases.push({
      words: complete(one, undefined, true).map((word, at) => (at === 2 ? NOWHERE : word)),
      exitCode: 105,
      names: NOWHERE,
    });
  if (subject !== null) cases.push({ words: args.slice(0, 2), exitCode: 2, names: "" });
  if (bagsOf(one.declaration).length > 0) cases.push({ words: [...args, "Colour=red"], exitCode: 2, names: "Colour" });
  return cases;
}

/** Commands that only a wrong word keeps from changing this machine are not run with others. */
function wrongOptions(path: string, command: Program): Case[] {
  const mandatory = command.options.filter((option: Option) => option.mandatory);
  const parts = [...path.split(" "), ...mandatory.flatMap(({ long }) => [long!, "x"])];
  const unknown = { words: [...parts, "--colour"], exitCode: 2, names: "--colour" };
  const withChoices = command.options.filter((option) => option.argChoices !== undefined);
  return [unknown, ...withChoices.map(({ long }) => ({ words: [...parts, long!, WRONG], exitCode: 2, names: long! }))];
}

/** Times and numbers of commands that ask a cluster, or have it do something. */
function wrongNumbers(path: string, command: Program): Case[] {
  if (!command.options.some(({ long }) => long === "--connect") || path.startsWith("nlb ")) return [];
  const declared = namedCommands.get(path);
  const needed = command.registeredArguments.filter(({ required }) => required);
  const values = needed.map((one) => (one.name() === "kind" ? "fileShare" : "x"));
  const mandatory = command.options.filter((option) => option.mandatory).flatMap(({ long }) => [long!, "x"]);
  const args =
    declared === undefined ? [...path.split(" "), ...values, ...mandatory] : complete(declared, undefined, true);
  return command.options
    .filter(({ flags, long }) => /<(time|count)>/.test(flags) && long !== "--for")
    .map(({ long }) => ({ words: [...args, long!, WRONG], exitCode: 2, names: long! }));
}

describe("the error names the problem, and what to do", () => {
  const facade = new FacadeOfCore();
  const directory = mkdtempSync(join(tmpdir(), "muster-wrong-"));
  const socket = join(directory, "api.sock");
  let close: () => Promise<void>;

  before(async () => {
    await facade.command({
      verb: "network.discover",
      node: "n1",
      interfaces: [{ adapter: "eth0", hardwareAddress: "", addresses: ["10.0.0.1/24"], defaultGateway: true }],
    });
    await facade.command({ verb: "disk.add", name: "spare", id: "lun", driver: "scsi" });
    await facade.command({ verb: "pool.create", name: "main", ceph: { pool: "rbd", settings: {} } });
    close = await serveLocally(facade, socket);
    process.env["MUSTER_CONNECT"] = `unix:${socket}`;
    for (const line of WORLD) await run(parseCommandLine(line), createProgram);
  });
  after(async () => {
    delete process.env["MUSTER_CONNECT"];
    process.exitCode = 0;
    await close();
    rmSync(directory, { recursive: true });
  });

  async function refusal(args: readonly string[]): Promise<MusterError> {
    const before = facade.durable();
    const typed = `muster ${quoteCommandLine(args)}`;
    const error = await run(args, createProgram).then(
      () => assert.fail(`${typed} is accepted`),
      (caught: unknown) => MusterError.from(caught),
    );
    assert.ok(facade.durable() === before, `${typed} changed something`);
    checkNext(error.next);
    return error;
  }

  /** All that is wrong in one list: a change of words shows in many cases. */
  async function collect<One>(cases: readonly One[], problem: (one: One) => Promise<string | null>): Promise<void> {
    const problems: string[] = [];
    for (const one of cases) {
      const found = await problem(one).catch((error: Error) => error.message);
      if (found !== null) problems.push(found);
    }
    assert.deepEqual(problems, []);
  }

  async function problemOf({ words: args, exitCode, names }: Case): Promise<string | null> {
    const error = await refusal(args);
    if (error.exitCode === exitCode && error.message.toLowerCase().includes(names.toLowerCase())) return null;
    return `muster ${quoteCommandLine(args)}: ${error.code} ${error.exitCode} ${error.message} | ${error.next}`;
  }

  test("unknown options and wrong choices of every command there is", () =>
    collect(casesOf([...programs].flatMap(([path, command]) => wrongOptions(path, command))), problemOf));

  test("times and numbers that are none", () =>
    collect(casesOf([...programs].flatMap(([path, command]) => wrongNumbers(path, command))), problemOf));

  test("unknown names, values and properties of every declared command", () =>
    collect(casesOf([...namedCommands.values()].flatMap(wrongDeclared)), problemOf));

  test("unknown names of everything that can be shown", () =>
    collect(
      [...programs.keys()]
        .filter((path) => / (show|log)$/.test(path) && [...Object.keys(THERE), "type"].includes(path.split(" ")[0]!))
        .map((path) => ({ words: [...path.split(" "), NOWHERE], exitCode: 105, names: NOWHERE })),
      problemOf,
    ));

  test("every declared command at a wrong moment", () =>
    collect([...namedCommands.keys()], async (name) => {
      const refused = REFUSED[name];
      if (refused === null) return null;
      if (refused === undefined) return `'muster ${name}' has no moment at which it is refused`;
      const [line, code] = refused;
      const error = await refusal(parseCommandLine(line));
      return error.code === code ? null : `muster ${line}: ${error.code} ${error.message}`;
    }));

  test("every command while its node is in no cluster", async () => {
    facade.status = { phase: "left", reason: "its disk is full" };
    const asked = [...namedCommands.values()].map((one) => complete(one, undefined, true));
    await collect([...asked, ["role", "list"], ["why", "the web"], ["status"]], (args) =>
      problemOf({ words: args, exitCode: 106, names: "its disk is full" }),
    );
    facade.status = { phase: "active", epoch: 1, members: ["n1", "n2", "n3"], orderer: "n1" };
  });

  test("the nearest name is named, and a name with blanks is quoted in the next command", async () => {
    assert.match((await refusal(["role", "stop", "the wbe"])).next, /^Did you mean 'the web'\?/);
    assert.match((await refusal(["role", "delete", "the web"])).next, /muster role stop 'the web'\./);
  });

  test("every command that an error names can be pasted", () => {
    for (const { next } of Object.values(ErrorCatalogue)) checkNext(next.replace(/\{(\w+)\}/g, "x"));
  });
});
