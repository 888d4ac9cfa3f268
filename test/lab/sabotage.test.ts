import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../src/lab/lab.ts";
import { sleepMs } from "../../src/platform/clock.ts";
import { Random } from "../simulation/random.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { SEED } from "../support/seed.ts";
import { sh } from "../support/sh.ts";
import { LabCluster } from "./support/cluster.ts";
import { installUnit, writeUnit } from "./support/units.ts";
import { withLab } from "./support/with-lab.ts";

/**
 * Holds "healthy" against what really happens. Each round sabotages a standby behind the cluster's back. If `status`
 * still reports healthy 70 s later, a node is powered off, and a client outside must reach every role again.
 *
 * Twenty rounds, two in CI. `SEED=n` draws others, `SABOTAGE=name` runs one kind once.
 */

const ROUNDS = IS_SAMPLE ? 2 : 20;
const NOTICE_MS = 70_000;
const SERVER = fileURLToPath(new URL("./support/programs/serve-host-name.py", import.meta.url));
const CLOCK_AHEAD = fileURLToPath(new URL("./support/programs/clock-ahead.mjs", import.meta.url));
const ROLES = [
  { name: "app", address: "10.77.0.60", port: 8080 },
  { name: "shop", address: "10.77.0.61", port: 8081 },
] as const;
const UNIT = "/etc/systemd/system/shop.service";

const moved = (path: string): readonly [string, string] => [`mv ${path} ${path}.away`, `mv ${path}.away ${path}`];
const renamed = (user: string): readonly [string, string] => [
  `sed -i 's/^${user}:/former-${user}:/' /etc/passwd`,
  `sed -i 's/^former-${user}:/${user}:/' /etc/passwd`,
];
const filled = (directory: string): readonly [string, string] => [
  `dd if=/dev/zero of=${directory}/filler bs=64k 2>/dev/null || :`,
  `rm ${directory}/filler`,
];
const taken = (port: number): readonly [string, string] => [
  `systemd-run --collect --unit squatter python3 -m http.server ${port}`,
  "systemctl stop squatter",
];
const dropIn = (section: string, line: string): readonly [string, string] => [
  `mkdir -p ${UNIT}.d; printf '[${section}]\\n${line}\\n' > ${UNIT}.d/more.conf; systemctl daemon-reload`,
  `rm ${UNIT}.d/more.conf; systemctl daemon-reload`,
];

/** By name: the command that does the damage on the standby, and the one that repairs it. */
const SABOTAGES: Readonly<Record<string, readonly [damage: string, repair: string]>> = {
  program: moved("/var/lib/app/serve"),
  "program not executable": ["chmod -x /var/lib/app/serve", "chmod +x /var/lib/app/serve"],
  "program of the unit": moved("/var/lib/shop/serve"),
  "unit masked": [
    `mv ${UNIT} ${UNIT}.away; systemctl mask shop`,
    `systemctl unmask shop; mv ${UNIT}.away ${UNIT}; systemctl daemon-reload`,
  ],
  "hook of the unit": dropIn("Service", "ExecStartPre=/usr/bin/nonesuch"),
  "required unit": dropIn("Unit", "Requires=nonesuch.service"),
  "unit deleted": moved(UNIT),
  user: renamed("app"),
  "user of the unit": renamed("shop"),
  directory: ["umount /var/lib/app/work; rmdir /var/lib/app/work", workDirectory("app")],
  "directory of the unit": ["umount /var/lib/shop/work; rmdir /var/lib/shop/work", workDirectory("shop")],
  port: taken(8080),
  "port of the unit": taken(8081),
  "port of the cluster": [
    "nft 'add table inet firewall; add chain inet firewall input { type filter hook input priority 0; }; " +
      "add rule inet firewall input tcp dport 3344 drop'",
    "nft delete table inet firewall",
  ],
  clock: [
    `systemctl set-environment 'NODE_OPTIONS=--import ${CLOCK_AHEAD}'; systemctl restart muster`,
    "systemctl unset-environment NODE_OPTIONS; systemctl restart muster",
  ],
  certificate: [
    "cd /var/lib/muster; cp -p certificate.pem /run/certificate; echo damaged > certificate.pem",
    "cp -p /run/certificate /var/lib/muster/certificate.pem",
  ],
  "disk space": filled("/var/lib/app/work"),
  "disk space of the unit": filled("/var/lib/shop/work"),
  "disk space of the node": filled("/var/lib/muster"),
};

function workDirectory(role: string): string {
  return `mkdir -p /var/lib/${role}/work; mount -t tmpfs -o size=4m,mode=1777 work /var/lib/${role}/work`;
}

async function install(host: LabHost): Promise<void> {
  installUnit(host);
  const paths = ["ExecStart=/var/lib/shop/serve", "WorkingDirectory=/var/lib/shop/work"];
  writeUnit(host, "shop.service", ...paths, "User=shop", "Environment=PORT=8081");
  const program = readFileSync(SERVER).toString("base64");
  for (const { name } of ROLES)
    await sh(
      host,
      `useradd --system ${name}; ${workDirectory(name)}
       echo ${program} | base64 -d > /var/lib/${name}/serve; chmod 755 /var/lib/${name}/serve`,
    );
  await sh(host, "systemctl daemon-reload");
}

/** n1 and n2 may run the roles. n3 only votes, so that a role has no way around the sabotaged node. */
async function createRoles(cluster: LabCluster): Promise<void> {
  const [app, shop] = ROLES.map(({ name, address, port }) => [name, "--address", address, "--port", String(port)]);
  const create = (...args: string[]): Promise<string> => cluster.muster("n3", "role", "create", ...args);
  const first = ["--preferred-owners", "n1"];
  await create(...app!, ...first, "--user", "app", "CurrentDirectory=/var/lib/app/work", "--", "/var/lib/app/serve");
  await create(...shop!, ...first, "--unit", "shop");
  for (const resource of ["app program", "shop service"])
    await cluster.muster("n3", "resource", "set", resource, "--possible-owners", "n1,n2");
}

/** The hosts that answer a client at the addresses of the roles; "" = none does. */
async function servers(cluster: LabCluster): Promise<string[]> {
  const ask = `import socket, sys; print(socket.create_connection((sys.argv[1], sys.argv[2]), 1).recv(99).decode())`;
  const answers = ROLES.map(({ address, port }) => cluster.lab.client.run(["python3", "-c", ask, address, `${port}`]));
  return (await Promise.all(answers)).map(({ stdout }) => stdout.trim());
}

async function isHealthy(cluster: LabCluster): Promise<boolean> {
  return (await cluster.view("n3"))?.health.level === "well";
}

/** What `status` complains about, as soon as it does; null = it was healthy 70 s after the sabotage. */
async function complaint(cluster: LabCluster): Promise<string | null> {
  const untilMs = Date.now() + NOTICE_MS;
  for (; ; await sleepMs(500)) {
    const health = (await cluster.view("n3"))?.health;
    // A restart of the standby's service is part of some sabotages.
    const lines = [...(health?.broken ?? []), ...(health?.risks ?? [])].filter(
      ({ text }) => !/^Node n|^If n/.test(text),
    );
    if (lines.length > 0) return lines[0]!.text;
    if (Date.now() >= untilMs) return health?.level === "well" ? null : JSON.stringify(health);
  }
}

async function survivesLoss(cluster: LabCluster, lost: string): Promise<void> {
  await cluster.lab.powerOff(lost);
  let seen: string[] = [];
  const isServed = async (): Promise<boolean> => (seen = await servers(cluster)).every((one) => /^n\d$/.test(one));
  await cluster.until(`status said healthy, and every role is back without ${lost}`, isServed, () => seen.join());
  await cluster.lab.powerOn(lost);
  await sh(cluster.host(lost), `${ROLES.map(({ name }) => workDirectory(name)).join("; ")}; systemctl start muster`);
}

async function untilHealthy(cluster: LabCluster): Promise<void> {
  let last: unknown;
  const holds = async (): Promise<boolean> => ((last = (await cluster.view("n3"))?.health), isHealthy(cluster));
  await cluster.until("the cluster is healthy", holds, () => JSON.stringify(last));
}

test("whenever status is healthy after a sabotage, every role survives the loss of a node", async (t) => {
  const random = new Random(SEED);
  const only = process.env["SABOTAGE"]?.split(",");
  // Every kind comes once before any comes twice.
  const drawn = [1, 2].flatMap(() => random.shuffle(Object.keys(SABOTAGES)));
  const options = { hosts: 3, hasSystemd: true, stateBytesMax: 64 * 1_048_576 };
  await withLab({ ...options, logs: ["/var/lib/muster/nodes/*/service.log"] }, async (lab) => {
    await Promise.all(lab.hosts.map(install));
    const cluster = await LabCluster.create(lab);
    await createRoles(cluster);
    let [owner, standby] = ["n1", "n2"];
    let finished = 0;
    const runRound = async (round: number, name: string): Promise<void> => {
      await untilHealthy(cluster);
      assert.deepEqual(await servers(cluster), [owner, owner]);
      const [damage, repair] = SABOTAGES[name]!;
      await sh(cluster.host(standby), damage);
      const output = await complaint(cluster);
      t.diagnostic(`round ${round + 1}, ${name} on ${standby}: ${output ?? "healthy"}`);
      if (output === null) await survivesLoss(cluster, owner);
      await sh(cluster.host(standby), repair);
      // A cluster that complains for ever would pass. After the repair it must report healthy, and be right.
      if (output !== null && (only !== undefined || round % 2 === 0)) return;
      if (output !== null) await untilHealthy(cluster).then(() => survivesLoss(cluster, owner));
      [owner, standby] = [standby, owner];
    };
    // The runner kills a suite in which no test has finished for ten minutes, and all rounds take longer.
    for (const [round, name] of (only ?? drawn.slice(0, ROUNDS)).entries()) {
      await t.test(`round ${round + 1}: ${name}`, () => runRound(round, name).then(() => void finished++));
      assert.equal(finished, round + 1, "a failed round leaves its damage, so no further one can run");
    }
    await untilHealthy(cluster);
  });
});
