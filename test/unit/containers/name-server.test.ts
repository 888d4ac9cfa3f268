import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { DNSMASQ, NameServerFiles } from "../../../src/drivers/containers/name-server.ts";
import type { ContainerSettings } from "../../../src/model/containers/settings.ts";
import { isInstalled } from "../../../src/platform/run.ts";
import { until } from "../../support/until.ts";

const skip = (process.geteuid!() !== 0 || !isInstalled(DNSMASQ)) && "it needs root and dnsmasq";

/** The C library skips what it cannot use, but dnsmasq exits, and its container would not start. */
const RESOLVER = `nameserver fe80::1%ens3
nameserver router.lan
nameserver 192.0.2.1
nameserver 2001:db8::1
`;

test("a container's DNS server starts whatever the node's resolv.conf names", { skip }, async (context) => {
  const directory = fs.mkdtempSync(join(tmpdir(), "muster-names-"));
  fs.mkdirSync(`${directory}/members/2`, { recursive: true });
  const read = fs.readFileSync;
  context.mock.method(fs, "readFileSync", (path: string, encoding: "utf8") =>
    path === "/etc/resolv.conf" ? RESOLVER : read(path, encoding),
  );
  syncBuiltinESMExports();
  const settings = { nameServers: [], hasNodeNetwork: false } as unknown as ContainerSettings;
  const all = new NameServerFiles(directory, 2).arguments(settings);
  context.mock.restoreAll();
  syncBuiltinESMExports();
  const command = all.slice(all.indexOf(DNSMASQ));
  const server = spawn("unshare", ["--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "sh", ...command]);
  const closed = once(server, "close");
  context.after(async () => {
    server.kill();
    await closed;
    fs.rmSync(directory, { recursive: true });
  });
  let log = "";
  for (const stream of [server.stdout, server.stderr]) stream.on("data", (data) => (log += String(data)));
  await until("it has read its names, or has exited", () => log.includes("names/2") || server.exitCode !== null);
  assert.equal(server.exitCode, null, log);
  assert.deepEqual([...log.matchAll(/using nameserver (\S+)#53/g)].map(([, one]) => one).sort(), [
    "192.0.2.1",
    "2001:db8::1",
  ]);
});
