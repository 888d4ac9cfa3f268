import assert from "node:assert/strict";
import { test } from "node:test";
import { parseCommandLine } from "../../src/model/parsing/command-line.ts";
import { untilWaiting } from "../postgresql/support/following.ts";
import { sh } from "../storage/rounds/commands.ts";
import { checkSafety } from "../support/safety.ts";
import { until } from "../support/until.ts";
import { LabCluster } from "./support/cluster.ts";
import { OLD_ADDRESSES, ownersOf, startOldSite, untilOwner, watchOwners } from "./support/keepalived.ts";
import { installUnit } from "./support/units.ts";
import { withLab } from "./support/with-lab.ts";

const LOGS = ["/var/lib/muster/nodes/*/service.log", "/var/lib/muster/output/*.log"];
const HOSTS = ["n1", "n2", "old"];
const NODES = ["n1", "n2"];
const PORT = 8_080;

function commandsOf(cluster: LabCluster) {
  const run = async (line: string) => {
    const { code, stdout, stderr } = await cluster.try("n1", ...parseCommandLine(line));
    return { code, text: stdout + stderr };
  };
  return {
    async succeeds(line: string): Promise<string> {
      const { code, text } = await run(line);
      assert.equal(code, 0, `${line}\n${text}`);
      return text;
    },
    async fails(line: string): Promise<string> {
      const { code, text } = await run(line);
      assert.notEqual(code, 0, `${line}\n${text}`);
      return text;
    },
  };
}

test("a role is prepared beside keepalived, takes over only when no backup is left, and gives way again", async (t) => {
  await withLab({ hosts: HOSTS, hasSystemd: true, logs: LOGS }, async (lab) => {
    for (const node of NODES) installUnit(lab.host(node));
    const [cluster] = await Promise.all([LabCluster.create(lab, { nodes: NODES }), startOldSite(lab.hosts, PORT)]);
    const { succeeds, fails } = commandsOf(cluster);
    const site = { cluster, asked: "n1" };
    const page = (address: string): Promise<string> => sh(lab.client, `curl -sf -m 5 http://${address}:${PORT}`);
    const master = (): Promise<string> => sh(lab.host("n1"), "systemctl show -p MainPID nginx");
    const before = await master();

    const create = `role create proxy --address ${OLD_ADDRESSES} --unit nginx`;
    assert.match(await fails(`${create} --dry-run`), /already in use by.*add --no-start/s);
    for (const option of ["--dry-run", ""])
      assert.match(
        await succeeds(`${create} --no-start ${option}`),
        /10.77.0.60 is in use by the node n1.*nginx runs or would start on n1, n2.*--when-free --fix/s,
      );
    for (const line of ["role rename proxy other", "cluster export /run/file", "cluster apply /run/file"])
      await succeeds(line);
    for (const line of ["cluster backup /run/saved", "cluster restore /run/saved", "role rename other proxy"])
      await succeeds(line);
    assert.match(await succeeds("status --fix"), /Nothing to fix/);
    assert.match(await fails("role start proxy --when-free"), /role take-over proxy --fix/);
    assert.match(
      await succeeds("role start proxy --when-free --fix --dry-run"),
      /systemctl disable.*Wait.*systemctl stop/s,
    );
    assert.match(await fails("role start proxy --when-free --fix --timeout 1s"), /has not released.*systemctl enable/s);
    assert.match(await page(OLD_ADDRESSES[0]), /^n1 /);
    assert.equal(await master(), before, "the same process still serves");

    const request = `exec 3<>/dev/tcp/${OLD_ADDRESSES[0]}/${PORT}; echo GET / HTTP/1.1 >&3; sleep infinity`;
    lab.client.spawn(["bash", "-c", request], { stdio: "ignore" });
    const open = (): Promise<string> => sh(lab.host("n1"), `ss -Htn exclude time-wait src ${OLD_ADDRESSES[0]}`);
    await until("a request is under way", async () => (await open()).includes("ESTAB"));
    const stopWatching = watchOwners(lab);
    const takeOver = succeeds("role start proxy --when-free --fix");
    await untilWaiting(site, /"running".*10.77.0.6. is in use/);
    await sh(lab.host("n1"), "systemctl disable --now keepalived");
    await untilOwner(lab.hosts, "n2");
    assert.match(await page(OLD_ADDRESSES[1]), /^n2 /);
    // It loses the addresses without resigning, so the last backup waits for several seconds.
    const crash = "systemctl kill -s KILL keepalived; systemctl disable --now keepalived";
    await sh(
      lab.host("n2"),
      `${crash}; ${OLD_ADDRESSES.map((one) => `ip address delete ${one}/24 dev eth0`).join("; ")}`,
    );
    await untilOwner(lab.hosts, "old");
    assert.equal((await cluster.group("n1", "proxy")).wantedState, "Offline");
    await sh(lab.host("old"), "systemctl disable --now keepalived");
    await takeOver;
    assert.equal(await open(), "", "no connection delays the stop of the old server");
    checkSafety("two owners", () => assert.deepEqual(stopWatching(), []));
    const { ownerNode } = await cluster.untilOnline("n1", "proxy");
    for (const address of OLD_ADDRESSES) assert.match(await page(address), new RegExp(`^${ownerNode} `));
    assert.match(await succeeds("status --fix"), /Nothing to fix/);
    await succeeds("role move proxy");
    assert.doesNotMatch(await page(OLD_ADDRESSES[0]), new RegExp(`^${ownerNode} `));

    for (const line of ["role stop proxy", "role delete proxy"]) await succeeds(line);
    const sinceMs = Date.now();
    await Promise.all(NODES.map((node) => sh(lab.host(node), "systemctl enable --now nginx keepalived")));
    await untilOwner(lab.hosts, "n1");
    t.diagnostic(`keepalived had the addresses again after ${Date.now() - sinceMs} ms`);
    for (const address of OLD_ADDRESSES) assert.match(await page(address), /^n1 /);
  });
});

test("a freed address is accepted at once, and a role gives way to a rival that it could not hear", async () => {
  await withLab({ hosts: HOSTS, logs: LOGS }, async (lab) => {
    const cluster = await LabCluster.create(lab, { nodes: NODES });
    const { succeeds, fails } = commandsOf(cluster);
    const api = cluster.api("n1");
    const site = { cluster, asked: "n1" };
    const ip = (host: string, verb: string, address: string): Promise<string> =>
      sh(
        lab.host(host),
        `ip address ${verb} ${address} dev eth0 ${verb === "add" && address.includes(":") ? "nodad" : ""}`,
      );

    await ip("n2", "add", "10.77.0.62/24");
    await until("n2 has reported it", async () =>
      JSON.stringify(await api.get("/v1/interfaces")).includes("10.77.0.62"),
    );
    assert.match(await fails("role create freed --address 10.77.0.62 --force"), /in use by the node n2 itself/);
    await ip("n2", "delete", "10.77.0.62/24");
    await api.send("POST", "/v1/role-creations", { body: { name: "freed", address: "10.77.0.62" } });
    await cluster.untilOnline("n1", "freed");

    const [four, six] = ["10.77.0.63/24", "fd77::63/64"];
    for (const address of [four, six]) await ip("old", "add", address);
    assert.match(await succeeds("role create web --address 10.77.0.63,fd77::63 --no-start"), /fd77::63 is in use by/);
    const takeOver = fails("role take-over web");
    await untilWaiting(site, /10.77.0.63 is in use/);
    await ip("old", "delete", four);
    await untilWaiting(site, /fd77::63 is in use/);
    await ip("old", "delete", six);
    await until("a node has it", () => ownersOf(lab.hosts, "10.77.0.63").length > 0, { everyMs: 10 });
    await ip("old", "add", four);
    assert.match(await takeOver, /10.77.0.63 is in use by the host .* again, so role 'web' was stopped/);
    assert.deepEqual(ownersOf(lab.hosts, "10.77.0.63"), ["old"]);

    // An interrupted takeover starts nothing, and is repeated.
    const interrupted = cluster.try("n2", "role", "take-over", "web");
    await untilWaiting(site, /"running".*10.77.0.63 is in use/);
    await lab.kill("n2", "service run");
    await interrupted;
    await cluster.try("n2", "node", "start");
    await cluster.untilUp("n1", 2);
    await ip("old", "delete", four);
    assert.equal((await cluster.group("n1", "web")).wantedState, "Offline");
    await succeeds("role take-over web");
    await cluster.untilOnline("n1", "web");
  });
});
