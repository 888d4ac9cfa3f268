import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Lab, LabHost } from "../../src/lab/lab.ts";
import { LabCluster } from "./support/cluster.ts";
import { UnitCopies, inHost, installUnit } from "./support/units.ts";
import { withLab } from "./support/with-lab.ts";

const LOGS = ["/var/lib/muster/nodes/*/service.log", "/var/lib/muster/output/*.log"];
const PASSWORD = "tell-nobody";

/** A service as its package brings it, and what its clients see of it. */
interface RealService {
  readonly role: string;
  readonly unit: string;
  readonly address: string;
  /** What an administrator does on every node, because only he knows it. */
  readonly prepare?: (host: LabHost) => void;
  /** What clients leave there while it is new. */
  readonly use: (lab: Lab, owner: LabHost) => Promise<void>;
  /** Fails unless it serves, and still has that. */
  readonly check: (lab: Lab) => Promise<void>;
}

async function output(host: LabHost, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await host.run(args, { timeoutMs: 30_000 });
  assert.equal(code, 0, `${host.name}$ ${args.join(" ")}\n${stdout}${stderr}`);
  return stdout;
}

const mainProcess = (lab: Lab, host: string, unit: string): Promise<string> =>
  output(lab.host(host), "systemctl", "show", "--property=MainPID", unit);

const redis = (lab: Lab, ...args: readonly string[]): Promise<string> =>
  output(lab.client, "redis-cli", "-e", "--no-auth-warning", "-a", PASSWORD, "-h", "10.77.0.60", ...args);

/** A real client that forgets its lease at once. It asks for no address, so the server's memory alone decides. */
const lease = (lab: Lab): Promise<string> =>
  output(lab.client, "busybox", "udhcpc", "-i", "eth0", "-n", "-q", "-f", "-t", "20", "-T", "1", "-s", "/run/told");

let leased = "";

const SERVICES: readonly RealService[] = [
  {
    role: "cache",
    unit: "redis-server",
    address: "10.77.0.60",
    // Without the second line a copy that is killed has lost what it had not saved yet.
    prepare: (host) =>
      writeFileSync(inHost(host, "/etc/redis/redis.conf"), `requirepass ${PASSWORD}\nappendonly yes\n`, { flag: "a" }),
    use: async (lab) => void (await redis(lab, "SET", "answer", "42")),
    check: async (lab) => assert.equal(await redis(lab, "GET", "answer"), "42\n"),
  },
  {
    role: "print",
    unit: "cups",
    address: "10.77.0.61",
    use: async (lab, owner) => {
      await output(owner, "lpadmin", "-p", "office", "-E", "-v", "socket://10.77.0.250:9100", "-m", "raw");
      await output(lab.client, "lp", "-h", "10.77.0.61:631", "-d", "office", "-H", "indefinite", "/etc/hosts");
      await output(owner, "lpadmin", "-p", "jam", "-E", "-v", "socket://10.77.0.250:9100", "-m", "raw");
      await output(lab.client, "lp", "-h", "10.77.0.61:631", "-d", "jam", "/etc/hosts");
    },
    check: async (lab) =>
      assert.match(await output(lab.client, "lpstat", "-h", "10.77.0.61:631", "-o", "office"), /^office-1 /),
  },
  {
    role: "leases",
    unit: "kea-dhcp4-server",
    address: "10.77.0.62",
    prepare: (host) =>
      writeFileSync(
        inHost(host, "/etc/kea/kea-dhcp4.conf"),
        `{ # the example of its manual, and no word of interfaces
          "Dhcp4": { "subnet4": [ { "subnet": "10.77.0.0/24", // that of the clients
            "pools": [ { "pool": "10.77.0.100 - 10.77.0.199" } ] } ], } }`,
      ),
    use: async (lab) => {
      writeFileSync(inHost(lab.client, "/run/told"), '#!/bin/sh\necho "$1 $ip $serverid"\n', { mode: 0o755 });
      leased = await lease(lab);
      assert.match(leased, /^bound 10\.77\.0\.1\d\d 10\.77\.0\.62$/m, "it serves from the address of the role");
    },
    check: async (lab) => assert.equal(await lease(lab), leased),
  },
];

test("redis, cups and kea as their packages bring them: used, moved, killed, and without their machine", async () => {
  const disk = mkdtempSync("/run/muster-disk-");
  try {
    await withLab({ hosts: 3, hasSystemd: true, logs: LOGS, visible: [disk] }, async (lab) => {
      for (const host of lab.hosts) {
        installUnit(host);
        for (const { prepare } of SERVICES) prepare?.(host);
      }
      const cluster = await LabCluster.create(lab);
      const copies: UnitCopies[] = [];
      const all = async (from: string, where: { readonly on?: string; readonly notOn?: string }): Promise<void> => {
        for (const { role, check } of SERVICES) {
          await cluster.untilOnline(from, role, where);
          await check(lab);
        }
      };
      try {
        for (const { role, unit, address, use } of SERVICES) {
          mkdirSync(join(disk, role));
          // As it is when its package has just been installed.
          for (const host of lab.hosts) await output(host, "systemctl", "enable", "--now", unit);
          const args = ["role", "create", role, "--unit", unit, "--address", address];
          const refused = await cluster.try("n1", ...args);
          assert.match(refused.stderr, /runs without the cluster.*repeat the command with --fix/s);
          await cluster.muster("n1", ...args, "--fix", `DataDirectory=${join(disk, role)}`);
          copies.push(new UnitCopies(lab, unit));
          const { ownerNode } = await cluster.untilOnline("n1", role);
          await use(lab, lab.host(ownerNode!));
        }
        for (const { role } of SERVICES) await cluster.muster("n1", "role", "move", role, "--to", "n2");
        await all("n1", { on: "n2" });
        const broken = (await cluster.view("n1"))?.health.broken ?? [];
        assert.deepEqual(broken, [], "what the cluster starts is not beside it");

        // As upgrades of their packages may do it.
        const processes = (): Promise<readonly string[]> =>
          Promise.all(SERVICES.map(({ unit }) => mainProcess(lab, "n2", unit)));
        const running = await processes();
        for (const { unit } of SERVICES) await output(lab.host("n2"), "systemctl", "enable", unit);
        assert.match(await cluster.muster("n1", "status", "--fix"), /n2 .*disable cups\.service cups\.(socket|path)/);
        assert.match(await cluster.muster("n1", "status", "--fix"), /Nothing to fix/);
        assert.deepEqual(await processes(), running, "what the cluster runs goes on");

        const backend = lab.host("n2").processId(/^socket:/);
        assert.ok(backend !== null, "a printer that does not answer keeps a program of cups busy");
        for (const { unit, role } of SERVICES) {
          const first = await mainProcess(lab, "n2", unit);
          await output(lab.host("n2"), "systemctl", "kill", "--signal=KILL", unit);
          await cluster.until(`${unit} is started again`, async () => {
            const { state, ownerNode } = await cluster.group("n1", role);
            return state === "Online" && ownerNode !== null && (await mainProcess(lab, ownerNode, unit)) !== first;
          });
        }
        await all("n1", {});
        assert.ok(!lab.host("n2").processes().includes(backend), "no page is printed twice");

        for (const { role } of SERVICES) await cluster.muster("n1", "role", "move", role, "--to", "n3");
        await all("n1", { on: "n3" });
        await lab.powerOff("n3");
        await all("n1", { notOn: "n3" });
        for (const [place, { most }] of copies.entries()) assert.equal(most, 1, `${SERVICES[place]!.unit} ran twice`);
      } finally {
        for (const one of copies) one.stop();
      }
    });
  } finally {
    rmSync(disk, { recursive: true, force: true });
  }
});
