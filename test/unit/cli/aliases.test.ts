import assert from "node:assert/strict";
import { test } from "node:test";
import { resolveAliases, withSynonyms } from "../../../src/cli/aliases.ts";
import { createProgram } from "../../../src/cli/program.ts";

const resolved = (line: string): string => resolveAliases(line.split(" ")).join(" ");

test("the names of Windows, of the API and of other tools are accepted", () => {
  const cases: readonly (readonly [string, string])[] = [
    ["group", "role"],
    ["group list --json", "role list --json"],
    ["group move web --to n2", "role move web --to n2"],
    ["group online web", "role start web"],
    ["group offline web", "role stop web"],
    ["groupset create s --groups a,b", "start-order create s --roles a,b"],
    ["faultdomain create r1 --type rack", "site create r1 --type rack"],
    ["resource create db --group=web", "resource create db --role=web"],
    ["events --group web", "events --role web"],
    ["node evict n3 --force", "node remove n3 --force"],
    ["rule create a b --type same-node", "affinity create a b --type same-node"],
    ["order ls", "start-order list"],
    ["type show type", "resource-type show type"],
    ["database get database", "kv get database"],
    ["nlb query --json", "nlb status --json"],
    ["nlb params", "nlb show"],
    ["nlb suspend --all", "nlb host suspend --all"],
    ["nlb drainstop web2", "nlb host drain web2"],
    ["nlb drain 443", "nlb rule drain 443"],
  ];
  for (const [alias, command] of cases) assert.equal(resolved(alias), command, alias);
});

test("other commands are unchanged", () => {
  for (const line of ["--help", "node", "node remove n3", "nlb rule list", "share user add a --groups staff"])
    assert.equal(resolved(line), line);
  assert.deepEqual(resolveAliases([]), []);
  assert.deepEqual(resolveAliases(["node", "set", "n1", "--site", ""]), ["node", "set", "n1", "--site", ""]);
});

test("the user's program after -- is unchanged", () => {
  assert.equal(resolved("group create shop -- p --group=a -- ls"), "role create shop -- p --group=a -- ls");
  assert.equal(resolved("try -- group list"), "try -- group list");
});

test("add and create, and remove and delete, stand for each other unless a noun has both", () => {
  const program = createProgram();
  for (const [typed, meant = typed] of [
    ["role add web -- sh create", "role create web -- sh create"],
    ["share user create add", "share user add add"],
    ["backup target delete nas", "backup target remove nas"],
    ["pool remove main", "pool delete main"],
    ["disk add data /dev/sdb"],
    ["disk create data --size 1G"],
    ["role constructor"],
  ])
    assert.equal(withSynonyms(program, typed!.split(" ")).join(" "), meant);
});

test("the maintenance commands of release 0.4.0 keep working", () => {
  assert.equal(resolved("disk maintenance data"), "disk hold data");
  assert.equal(resolved("disk resume data"), "disk release data");
  assert.equal(resolved("volume maintenance data"), "volume drain data");
});
