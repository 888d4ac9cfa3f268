import assert from "node:assert/strict";
import { test } from "node:test";
import { sh } from "../support/sh.ts";
import { Site } from "./support/site.ts";
import { writeUnit } from "./support/units.ts";

/** Counts its starts in a key of its role, and notes what else it may do. */
const PROGRAM = `
const { ClusterClient } = await import(${JSON.stringify(new URL("../../src/client/index.ts", import.meta.url))});
const keys = await ClusterClient.keysOfRole();
const runs = await keys.get("runs", "number");
const client = new ClusterClient({ socket: process.env.MUSTER_SOCKET, token: process.env.MUSTER_KEYS_TOKEN });
const others = [
  client.keys().get("other/key"),
  client.keys().set("other/key", "stolen"),
  client.keys().list(),
  client.ask("role list"),
  client.run("role stop", { group: "jobs" }),
];
const codes = await Promise.all(others.map((one) => one.then(() => "allowed", ({ code }) => code)));
const isSwapped = await keys.compareAndSwap("runs", -1, 0);
await keys.set("others", [...new Set(codes), String(isSwapped), ...(await keys.list("r"))]);
await keys.compareAndSwap("runs", runs, (runs ?? 0) + 1);
setInterval(() => {}, 1e6);`;

test("a program and a service use the keys of their role without being root, and no others", () =>
  Site.with(2, async ({ cluster }) => {
    const muster = (line: string, ...more: string[]) => cluster.muster("n1", ...line.split(" "), ...more);
    const untilKey = (key: string, value: string): Promise<void> =>
      cluster.until(
        `${key} is ${value}`,
        async () => (await cluster.try("n1", "kv", "get", key)).stdout === `${value}\n`,
      );
    await muster("kv set other/key secret");
    await muster("role create jobs --user nobody --", process.execPath, "--input-type=module", "-e", PROGRAM);
    await untilKey("jobs/runs", "1");
    assert.equal(await muster("kv get jobs/others"), "MUSTER_NOT_OWN_KEY\nfalse\n");
    await muster("role rename jobs tasks");
    await muster("role move tasks");
    await untilKey("jobs/runs", "2");

    const kv = `${cluster.commandOn("n1").join(" ")} kv`;
    const command = `${kv} set unit/first yes; ${kv} list | xargs ${kv} set unit/seen`;
    for (const host of cluster.lab.hosts) {
      writeUnit(host, "seen.service", `ExecStart=/bin/sh -c '${command}; exec sleep infinity'`, "User=daemon");
      await sh(host, "systemctl daemon-reload");
    }
    await muster("role create unit --unit seen --preferred-owners n1");
    await untilKey("unit/seen", "unit/first");
    assert.doesNotMatch(await sh(cluster.host("n1"), "systemctl show seen"), /muster-keys\./);
    assert.equal(await muster("kv get other/key"), "secret\n");
  }));
