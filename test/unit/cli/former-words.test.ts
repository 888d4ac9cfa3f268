import assert from "node:assert/strict";
import { test } from "node:test";
import { todaysWords } from "../../../src/cli/former-words.ts";

test("commands of former releases are understood", () => {
  const cases: readonly (readonly [string, string])[] = [
    ["group list --json", "role list --json"],
    ["group move web n2", "role move web --to n2"],
    ["group move --timeout 5 web n2 --json", "role move --timeout 5 web --to n2 --json"],
    ["group move web", "role move web"],
    ["group online web --node n2", "role start web --on n2"],
    ["group offline web", "role stop web"],
    ["groupset create s --groups a,b --starts-after c", "start-order create s --roles a,b --starts-after c"],
    ["affinity create r SameNode --groups a,b --soft", "affinity create r --type SameNode --roles a,b --soft"],
    ["faultdomain create r1 Rack --parent west", "site create r1 --type Rack --in west"],
    ["resource create p --group web --type T --dependency [a]", "resource create p --role web --type T --needs [a]"],
    ["resource depend p [a]", "resource depend p --needs [a]"],
    ["resource move p shop", "resource move p --to-role shop"],
    ["resource move p --to-role shop", "resource move p --to-role shop"],
    ["group move web --to n2", "role move web --to n2"],
    ["resource types", "resource-type list"],
    ["resource list --group web", "resource list --role web"],
    ["node pause n1 --drain --target n2", "node drain n1 --to n2"],
    ["node pause n1", "node pause n1"],
    ["node resume n1 --failback", "node resume n1 --failback now"],
    ["node resume n1 --failback immediate --json", "node resume n1 --failback now --json"],
    ["node resume n1 --failback policy", "node resume n1 --failback policy"],
    ["node evict n3 --force", "node remove n3 --force"],
    ["node shutdown n3 --no-drain", "node prepare-stop n3 --keep-roles"],
    ["node clean --force", "node reset --force"],
    ["node set n1 --fault-domain west", "node set n1 --site west"],
    ["quorum set none", "witness remove"],
    ["quorum set fileShare SharePath=/w", "witness set fileShare SharePath=/w"],
    ["quorum explain", "why quorum"],
    ["quorum show", "quorum show"],
    ["cluster create --name demo --no-start", "cluster create demo --no-start"],
    ["network interfaces", "interface list"],
    ["events --group web", "events --role web"],
    ["quorum set --dry-run none", "witness remove --dry-run"],
    ["quorum set --timeout 5 none", "witness remove --timeout 5"],
    ["quorum set --json fileShare SharePath=/w", "witness set --json fileShare SharePath=/w"],
    ["why web --of group", "why web --of role"],
    ["why group --of=group", "why group --of=role"],
    ["why web --of node", "why web --of node"],
    ["rule create a b --type same-node", "affinity create a b --type same-node"],
    ["affinity create a b --type=same-node", "affinity create a b --type=same-node"],
    ["order ls", "start-order list"],
    ["type show type", "resource-type show type"],
    ["database get database", "kv get database"],
    ["nlb rule list", "nlb rule list"],
    ["--help", "--help"],
    ["status", "status"],
  ];
  for (const [before, now] of cases) assert.equal(todaysWords(before.split(" ")).join(" "), now, before);
  assert.deepEqual(todaysWords([]), []);
  assert.deepEqual(todaysWords(["node"]), ["node"]);
  const inNone = ["node", "set", "n1", "--fault-domain", ""];
  assert.deepEqual(todaysWords(inNone), ["node", "set", "n1", "--site", ""]);
});

test("options of former releases are understood with their value after =", () => {
  const cases: readonly (readonly [string, string])[] = [
    ["resource create db --group=web --type=T", "resource create db --role=web --type=T"],
    ["group online web --node=n2", "role start web --on=n2"],
    ["node pause n1 --drain --target=n2", "node drain n1 --to=n2"],
    ["node resume n1 --failback=immediate", "node resume n1 --failback=now"],
    ["node resume immediate --failback=policy", "node resume immediate --failback=policy"],
    ["node set n1 --fault-domain=west", "node set n1 --site=west"],
    ["cluster create --name=demo --no-start", "cluster create demo --no-start"],
  ];
  for (const [before, now] of cases) assert.equal(todaysWords(before.split(" ")).join(" "), now, before);
});

test("what follows -- is the user's own program, and stays as it is", () => {
  const cases: readonly (readonly [string, string])[] = [
    ["role create shop -- /srv/p --target prod", "role create shop -- /srv/p --target prod"],
    ["group create shop --timeout 5 -- p --group=a -- --node", "role create shop --timeout 5 -- p --group=a -- --node"],
    ["nlb start -- --hosts", "nlb host start --no-wait -- --hosts"],
    ["cluster create -- --name demo", "cluster create -- --name demo"],
    ["try -- group list", "try -- group list"],
  ];
  for (const [before, now] of cases) assert.equal(todaysWords(before.split(" ")).join(" "), now, before);
});
