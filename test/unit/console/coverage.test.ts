import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command as Program } from "commander";
import { createProgram } from "../../../src/cli/program.ts";
import type { Input } from "../../../src/console/actions/action.ts";
import { actions } from "../../../src/console/actions/index.ts";
import { kinds } from "../../../src/console/actions/kinds.ts";
import type { Declaration } from "../../../src/model/commands/declaration.ts";
import { commands } from "../../../src/model/commands/index.ts";
import { apiName } from "../../../src/model/commands/nouns.ts";
import { commonProperties } from "../../../src/model/properties.ts";
import type { PropertyTable } from "../../../src/model/properties/definition.ts";
import { witnessProperties } from "../../../src/model/properties/witness.ts";
import { builtInResourceTypes } from "../../../src/model/resource-types.ts";
import { forms, inputsOf } from "./every-form.ts";

/** Every command, option and property has a place in the console, or a reason here why it has none. */

/** Matches a whole text that one of these patterns matches. */
const anyOf = (...patterns: readonly string[]): RegExp => new RegExp(`^(${patterns.join("|")})$`);

/** Commands that only read. The pages show the same. */
const READING = anyOf(
  "status|top|why|what-if|events|audit|history .*|cluster domain|vm console|nlb (why|events)",
  ".* (list|show|status|report|log|wait|watch|get|clients|files)",
);

/** Commands that are done in another way. */
const DONE_BY: Readonly<Record<string, string>> = {
  "vm start": "role start",
  "vm stop": "role stop",
  "node pause": "node drain",
  "node clear-quarantine": "node resume",
  "nlb host dedicated": "nlb host set",
};

const COMMAND_EXCEPTIONS: Readonly<Record<string, RegExp>> = {
  "It only explains what to do instead": anyOf("node rename"),
  "It works on the machine that it is typed on, or logs in to another by ssh": anyOf(
    "cluster (create|destroy)|node (join|add|reset|start|stop|prepare-stop)",
    "service .*|witness serve|backup prune|nlb (create|join|destroy|host add|service .*|run)",
  ),
  "It belongs to the terminal": anyOf(
    "help|version|exit-codes|completion|complete|console|nlb console|connection .*|role shell|postgresql psql",
  ),
  "It is a tool for development and tests": /^(try|lab .*|type (new|check)|resource (run|test)|role crash-test)$/,
  "It keeps the settings that the forms have in a file, for version control":
    /^(cluster|nlb) (export|import|diff|apply|check|schema)$/,
  "It is a diagnosis that changes nothing": /^(support-bundle|nlb (who|connections|ip2mac))$/,
};

/** Commands of the API that have no name, with the action that sends each. */
const SENT_BY: Readonly<Record<string, string>> = {
  "node.add": "node token",
  "node.replace": "node replace",
  "backuptarget.create": "backup target add",
  "backupjob.create": "backup job add",
  "restore.link": "backup restore",
  "restore.generations": "backup restore",
  "disk.add": "disk add",
  "disk.create": "disk create",
  "disk.replace": "disk replace",
  "cluster.rotateKeys": "cluster rotate-keys",
  "quorum.set": "witness set",
  "database.batch": "database set",
};
const VERB_EXCEPTIONS = { "disk.await": "It is a step of a restore", "second-factor.set": "It is a step of a restore" };

const OPTION_EXCEPTIONS: Readonly<Record<string, RegExp>> = {
  "It says how the command connects, waits or prints": anyOf(
    ".* --(connect|token-file|fingerprint|ca|cluster|directory|node-name|consistent)",
    ".* --(output|json|quiet|dry-run|timeout|wait|no-wait|html|list|report)",
  ),
  "The form has a field for the password or secret": / --(password-file|new-password|.*-(secret|key)-file)$/,
  "The form has it in another field, or the list has its rows":
    /^(alert add --name|role create --(user|type)|nlb .* --(all|all-hosts|address))$/,
  "It needs ssh, or a file or device of a node":
    /^(validate --(with|local|serve|ssh-option)|node replace .*|cluster restore --(key|from-witness))$/,
  "The console replaces the key of a role on its page": /^cluster rotate-keys --keep-role-keys$/,
  "The action role take-over does that": /^role start --(when-free|fix)$/,
  "The default is enough": /^(role create --no-start|nlb host sync --from|database set --if-.*)$/,
};

const PROPERTY_EXCEPTIONS = {
  resourceType: "No command sets them",
  networkInterface: "No command sets them",
};

function leavesOf(command: Program, args: readonly string[] = []): (readonly [string, Program])[] {
  if (command.commands.length === 0) return [[apiName(args.join(" ")), command]];
  return command.commands.flatMap((one) => leavesOf(one, [...args, one.name()]));
}

const leaves = new Map(leavesOf(createProgram()));
const isExcepted = (exceptions: Readonly<Record<string, RegExp>>, text: string): boolean =>
  Object.values(exceptions).some((pattern) => pattern.test(text));

test("every command of the command line is an action, a page or an exception", () => {
  const isPlaced = (name: string): boolean =>
    actions.has(name) || actions.has(DONE_BY[name] ?? name.replace(/ rename$/, " set")) || READING.test(name);
  const missing = [...leaves.keys()].filter((name) => !isPlaced(name) && !isExcepted(COMMAND_EXCEPTIONS, name));
  assert.deepEqual(missing, []);
});

test("every declared command of the API is sent by an action", () => {
  const missing = Object.entries<Declaration>(commands).filter(([verb, { api, names }]) => {
    const name = SENT_BY[verb] ?? verb.replace(/[.-]/g, " ");
    return api !== null && names.length === 0 && !actions.has(name) && !(verb in VERB_EXCEPTIONS);
  });
  assert.deepEqual(
    missing.map(([verb]) => verb),
    [],
  );
});

test("every action has a kind with a page, and the options of its command, neither fewer nor others", async () => {
  const problems: string[] = [];
  for (const { name, kind } of actions.values()) {
    assert.ok(kind in kinds, name);
    // This one is an option itself.
    if (name === "status --fix") continue;
    const known = leaves.get(name)!.options.map(({ long }) => long!);
    const own = (await inputsOf(name))
      .filter(({ written = "option" }) => written === "option" || written === "repeated")
      .flatMap(({ name: field, option = field, opposite }) => [option, opposite ?? option].map((one) => `--${one}`));
    const isMissing = (option: string) => !own.includes(option) && !isExcepted(OPTION_EXCEPTIONS, `${name} ${option}`);
    problems.push(...known.filter(isMissing).map((option) => `${name} has no field for ${option}`));
    const others = own.filter((option) => !known.includes(option));
    problems.push(...others.map((option) => `${name} shows the unknown option ${option}`));
  }
  assert.deepEqual([...new Set(problems)], []);
});

test("every property that can be written has a field", async () => {
  const missingIn = (inputs: readonly Input[], table: PropertyTable): string[] =>
    table.filter(({ name, readOnly }) => !readOnly && !inputs.some((one) => one.name === name)).map(({ name }) => name);
  const nouns: Readonly<Record<string, string>> = { group: "role", groupSet: "order" };
  for (const [owner, table] of Object.entries(commonProperties))
    if (!(owner in PROPERTY_EXCEPTIONS))
      assert.deepEqual(missingIn(await inputsOf(`${nouns[owner] ?? owner} set`), table), [], owner);
  for (const { name: type, privateProperties } of builtInResourceTypes)
    assert.deepEqual(missingIn(await forms.inputs("resource create", [], { type }), privateProperties), [], type);
  for (const [kind, table] of Object.entries(witnessProperties))
    assert.deepEqual(missingIn(await forms.inputs("witness set", [], { kind }), table), [], kind);
});
