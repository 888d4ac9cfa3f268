import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { install } from "../scripts/testing/packages.ts";
import { HOST_PROGRAMS } from "../scripts/testing/suites.ts";
import type { LabHost } from "../src/lab/lab.ts";
import { nowMs } from "../test/lab/support/clock.ts";
import { LabCluster } from "../test/lab/support/cluster.ts";
import { installUnit } from "../test/lab/support/units.ts";
import { withLab } from "../test/lab/support/with-lab.ts";
import { preparePodman } from "../test/matrix/deployments/container.ts";
import { Asker } from "./failover/asker.ts";
import { outageMs } from "./failover/outage.ts";
import { PORT } from "./failover/role.ts";
import { goal, print, summarize } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { needRoot, printNote, readOptions } from "./support/options.ts";
import { succeed } from "./support/run.ts";
import { pause } from "./support/wait.ts";

/** `sudo npm run bench -- containers` [--trials 4] [--json]. See docs/benchmarks.md. */

const TRIALS = 4;
const LOAD_SECONDS = 4;
const LIMIT_MS = 120_000;
/** A power-off comes at no fixed place between two heartbeats. */
const SETTLE_MS_MIN = 2_000;
const SETTLE_MS_MAX = 3_500;
const IMAGE = "localhost/nginx:1";
/** It is never powered off, so commands go there. */
const SPECTATOR = "n3";

const CONTENDERS = [
  { name: "confined", role: "confined", address: "10.77.0.100", settings: [] },
  { name: "node's network", role: "open", address: "10.77.0.101", settings: ["NodeNetwork=1", "NodeUsers=1"] },
] as const;
type Contender = (typeof CONTENDERS)[number];

const LOADS = [
  { name: "keep-alive", options: [] },
  { name: "new connections", options: ["--header", "Connection: close"] },
] as const;
const OUTAGE = "outage after a power-off";

/** The answer has the three words that {@link Asker} expects. */
const CONFIGURATION = `daemon off; user www-data; pid /nginx.pid; events {}
http { access_log off; keepalive_requests 1000000; server { listen ${PORT}; return 200 "$hostname $pid 0"; } }`;
/** Debian's nginx and its libraries. All hosts load the same file, so the image has the same id on them. */
const BUILD = `cd $(mktemp -d); chmod 755 .; mkdir -p etc var/lib/nginx; cat > nginx.conf
grep -E '^(root|www-data):' /etc/passwd > etc/passwd; grep -E '^(root|www-data):' /etc/group > etc/group
cp --parents -L /usr/sbin/nginx $(ldd /usr/sbin/nginx | grep -o '/[^ ]*') .
tar -c . | podman import --quiet --change 'CMD ["/usr/sbin/nginx", "-e", "stderr", "-c", "/nginx.conf"]' - ${IMAGE}
podman save --output "$1" ${IMAGE}`;

async function prepare(host: LabHost): Promise<void> {
  installUnit(host);
  await preparePodman(host);
}

async function createRoles(cluster: LabCluster, archive: string): Promise<void> {
  await succeed(cluster.host(SPECTATOR), ["sh", "-ec", BUILD, "sh", archive], LIMIT_MS, CONFIGURATION);
  for (const host of cluster.lab.hosts) await succeed(host, ["podman", "load", "--input", archive], LIMIT_MS);
  for (const { role, address, settings } of CONTENDERS) {
    const options = ["--image", IMAGE, "--address", address, "--port", String(PORT), "--preferred-owners", "n1,n2"];
    await cluster.muster(SPECTATOR, "role", "create", role, ...options, ...settings);
    // Trials must not exhaust the failovers that a role is allowed.
    await cluster.muster(SPECTATOR, "role", "set", role, "FailoverThreshold=10000");
    await cluster.muster(SPECTATOR, "role", "stop", role);
  }
}

async function requestsPerSecond(client: LabHost, address: string, options: readonly string[]): Promise<number> {
  const load = ["wrk", "--threads", "1", "--connections", "32", "--duration", `${LOAD_SECONDS}s`, ...options];
  const output = await succeed(client, [...load, `http://${address}:${PORT}/`], LIMIT_MS);
  if (/Socket errors|Non-2xx/.test(output)) throw new Error(`requests to ${address} have failed:\n${output}`);
  return Number(/Requests\/sec:\s+([\d.]+)/.exec(output)![1]);
}

async function outageAfterPowerOff({ lab }: LabCluster, address: string, owner: string): Promise<number> {
  const asker = new Asker(lab, address);
  asker.start();
  try {
    await pause(SETTLE_MS_MIN + Math.random() * (SETTLE_MS_MAX - SETTLE_MS_MIN));
    await asker.current();
    const fromMs = nowMs();
    await lab.powerOff(owner);
    const { receivedMs } = await asker.current();
    return outageMs(asker.replies, fromMs, receivedMs);
  } finally {
    await asker.stop();
  }
}

/**
 * Only one role runs at a time. Otherwise the confined one would turn on connection tracking for both.
 *
 * @returns the figures by the name of their case
 */
async function turn(cluster: LabCluster, { role, address }: Contender): Promise<Map<string, number>> {
  const figures = new Map<string, number>();
  if ((await cluster.group(SPECTATOR, role)).ownerNode !== "n1")
    await cluster.muster(SPECTATOR, "role", "move", role, "--to", "n1");
  await cluster.muster(SPECTATOR, "role", "start", role);
  await cluster.untilOnline(SPECTATOR, role, { on: "n1" });
  for (const { name, options } of LOADS)
    figures.set(name, await requestsPerSecond(cluster.lab.client, address, options));
  figures.set(OUTAGE, await outageAfterPowerOff(cluster, address, "n1"));
  await cluster.untilOnline(SPECTATOR, role, { on: "n2" });
  await cluster.muster(SPECTATOR, "role", "stop", role);
  await cluster.lab.powerOn("n1");
  await prepare(cluster.host("n1"));
  await cluster.muster("n1", "node", "start");
  await cluster.untilUp(SPECTATOR, 3);
  return figures;
}

needRoot();
install([...HOST_PROGRAMS, "systemctl", "dbus-daemon", "podman", "nginx", "wrk"]);
cleanUpAfterExit();
const { trials, json } = readOptions();
const shared = mkdtempSync(join(tmpdir(), "image-"));
await withLab({ hosts: 3, hasSystemd: true, visible: [shared] }, async (lab) => {
  for (const host of lab.hosts) await prepare(host);
  const cluster = await LabCluster.create(lab);
  await createRoles(cluster, join(shared, "image.tar"));
  const turns: { readonly contender: Contender; readonly figures: Map<string, number> }[] = [];
  for (let trial = 0; trial < (trials ?? TRIALS); trial++)
    for (const contender of trial % 2 === 0 ? CONTENDERS : CONTENDERS.toReversed()) {
      const figures = await turn(cluster, contender);
      turns.push({ contender, figures });
      printNote(`${contender.name}: ${[...figures].map(([name, value]) => `${name} ${value.toFixed(0)}`).join(", ")}`);
    }
  const compare = (name: string, unit: string, limit: string) => {
    const results = CONTENDERS.map((contender) => {
      const values = turns.filter((one) => one.contender === contender).map(({ figures }) => figures.get(name)!);
      return summarize(`${name}, ${contender.name}`, unit, values);
    });
    return {
      results,
      goal: goal(`${name}, confined / node's network`, results[0]!.median / results[1]!.median, limit),
    };
  };
  const cases = [...LOADS.map(({ name }) => compare(name, "requests/s", ">= 0.7")), compare(OUTAGE, "ms", "<= 1.25")];
  print(
    "containers",
    cases.flatMap(({ results }) => results),
    cases.map((one) => one.goal),
    json,
  );
});
