import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { rootCertificates } from "node:tls";
import { Site } from "../lab/support/site.ts";
import { sh } from "../support/sh.ts";
import { installPowerShell, runScript } from "./pwsh.ts";

/** Scripts in the idioms of Windows' administrators, with a real PowerShell and a real cluster. */

const UNIT = "[Service]\nExecStart=/bin/sleep infinity\n";

async function writeConnections(site: Site, path: string): Promise<void> {
  const { cluster } = site;
  const tokenOf = async (user: string, access: string): Promise<string> => {
    await cluster.muster("n1", "user", "create", user, "--access", access);
    return (await cluster.json<{ readonly token: string }>("n1", "user", "token", user)).token;
  };
  const authority = readFileSync(join(cluster.host("n1").stateDirectory, "authority.pem"), "utf8");
  const [address = ""] = (await cluster.json<{ readonly addresses: string[] }>("n1", "node", "show", "n2")).addresses;
  const common = {
    addresses: [`https://${address}:1`, `https://${address}:3343`],
    token: await tokenOf("ops", "full"),
  };
  const connections = {
    office: { ...common, authority, nodes: ["n1", "n2", "n3"] },
    pinned: { ...common, fingerprint: new X509Certificate(authority).fingerprint256 },
    reader: { ...common, authority, token: await tokenOf("guest", "read") },
    "other-authority": { ...common, authority: rootCertificates[0] },
    "other-fingerprint": { ...common, fingerprint: "0".repeat(64) },
    "system-authorities": common,
  };
  writeFileSync(path, JSON.stringify(connections), { mode: 0o600 });
}

test("PowerShell manages a cluster", { skip: installPowerShell() }, (context) =>
  Site.with(3, async (site) => {
    const { cluster, shared } = site;
    const n1 = cluster.host("n1");
    const step = (title: string, body: () => Promise<unknown>) => context.test(title, async () => void (await body()));
    const script = (title: string, ...args: string[]) => step(title, () => runScript(n1, args));
    for (const host of cluster.lab.hosts) {
      await sh(host, "cat > /etc/systemd/system/idle.service; systemctl daemon-reload", { input: UNIT });
      await site.disk("data").attach(host);
    }
    const [own = ""] = (await cluster.json<{ readonly addresses: string[] }>("n1", "node", "show", "n1")).addresses;
    const address = (last: number): string => own.replace(/\d+$/, String(last));

    await script("creates roles", "roles.ps1", address(200));
    await script("reads objects", "objects.ps1");
    await step("changes nothing in a script that is called with -WhatIf", async () => {
      const state = async () => [
        await cluster.muster("n1", "cluster", "export"),
        await cluster.muster("n1", "update", "list"),
        await cluster.muster("n1", "node", "list"),
        await sh(n1, "pgrep --exact sleep"),
      ];
      const before = await state();
      const output = await runScript(n1, ["what-if.ps1"]);
      assert.deepEqual(await state(), before);
      assert.equal(output.match(/^What if:/gm)?.length, 24, output);
    });
    await script("configures roles and resources", "configure.ps1", address(201));
    await script("drains and moves", "drain.ps1");
    await script("adds and removes a disk", "disks.ps1");
    mkdirSync(join(shared, "witness"));
    await script("sets the witness, and validates", "quorum.ps1", join(shared, "witness"));
    await step("connects over TLS", async () => {
      const file = join(shared, "connections.json");
      await writeConnections(site, file);
      await runScript(n1, ["remote.ps1"], { MUSTER_CONNECTIONS: file, MUSTER_DIRECTORY: shared });
    });
    await step("reports an error for a read without quorum", async () => {
      const signal = join(shared, "ready");
      const cut = async (): Promise<void> => {
        await cluster.until("the script has read a node", async () => existsSync(signal));
        await Promise.all(["n2", "n3"].map((name) => cluster.lab.powerOff(name)));
      };
      await Promise.all([runScript(n1, ["no-quorum.ps1", signal]), cut()]);
    });
  }),
);
