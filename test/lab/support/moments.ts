import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { PORT_FIRST } from "../../../src/consensus/engine/corosync/configuration.ts";
import { PROTOCOL_VERSION } from "../../../src/model/version.ts";
import type { QuorumView } from "../../../src/model/views.ts";
import { PATIENCE_MS } from "../../support/patience.ts";
import type { Sampled } from "../../support/sample.ts";
import * as faults from "./faults.ts";
import type { Fault, Scene } from "./scene.ts";

/** Incidents that an administrator may face, each with its cause and repair. */
export interface Moment extends Sampled {
  /** Name of its golden text. */
  readonly name: string;
  /** What it is, for the table of the troubleshooting page. */
  readonly is: string;
  /** What `why` is asked about. */
  readonly why: string;
  readonly begin: Fault;
  /** The node it happens to; default n3, which has no role. */
  readonly on?: string;
  /** Who is asked; default all that run. What the others see differs each time. */
  readonly asked?: readonly string[];
  /** How long it takes until all has come to rest; default 12 s. */
  readonly restMs?: number;
}

const VERSION_FILE = fileURLToPath(new URL("../../../src/model/version.ts", import.meta.url));
const CLOCK_AHEAD = fileURLToPath(new URL("./programs/clock-ahead.mjs", import.meta.url));
const MUSTER = fileURLToPath(new URL("../../../bin/muster.js", import.meta.url));

const command =
  (does: readonly string[], repairs: readonly string[]): Fault =>
  async ({ cluster }) => {
    await cluster.muster("n1", ...does);
    return async () => void (await cluster.muster("n1", ...repairs));
  };

/**
 * The node loses one peer and withdraws. Until then corosync may form any memberships, which give different events each
 * time, so its packets are dropped for that long. network-faults.test.ts has the same cut without this.
 */
const withdrawn: Fault = async (scene, name) => {
  const host = scene.lab.host(name);
  const chain = (hook: string): string =>
    `chain ${hook} { type filter hook ${hook} priority 0; udp dport ${PORT_FIRST}-${PORT_FIRST + 1} drop; }`;
  assert.equal((await host.run(["nft", `table inet firewall { ${chain("input")}; ${chain("output")}; }`])).code, 0);
  const undo = await faults.cutFromOne(scene, name);
  await scene.cluster.until(`${name} withdraws`, async () =>
    (await scene.cluster.try(name, "status")).stdout.includes("this node withdraws"),
  );
  await host.run(["nft", "delete", "table", "inet", "firewall"]);
  return undo;
};

/** The service of the node starts again with other surroundings; afterwards with its own. */
const restarted =
  (start: (scene: Scene, name: string) => Promise<() => Promise<void>>): Fault =>
  async (scene, name) => {
    await scene.cluster.muster(name, "node", "stop");
    const undo = await start(scene, name);
    return async () => {
      await scene.cluster.muster(name, "node", "stop");
      await undo();
      await scene.cluster.muster(name, "node", "start");
    };
  };

/** In one moment: one after the other, the cluster would survive the first loss. */
const mostLost: Fault = async ({ lab }) => {
  await lab.powerOff("n1", "n2");
  return async () => {
    for (const name of ["n1", "n2"]) await lab.powerOn(name);
  };
};

const clockAhead = restarted(async (scene, name) => {
  const options = `NODE_OPTIONS=--import ${CLOCK_AHEAD}`;
  await scene.lab.host(name).run(["env", options, process.execPath, MUSTER, "node", "start"]);
  return async () => undefined;
});

/** The node runs the sources, with one other file on this host alone: a build has no names to find the version by. */
const otherVersion = restarted(async (scene, name) => {
  const [own, source] = [`PROTOCOL_VERSION = ${PROTOCOL_VERSION};`, readFileSync(VERSION_FILE, "utf8")];
  assert.ok(source.includes(own), `${VERSION_FILE} has the version`);
  const other = join(scene.shared, "other-version.ts");
  writeFileSync(other, source.replace(own, `PROTOCOL_VERSION = ${PROTOCOL_VERSION + 1};`));
  const host = scene.lab.host(name);
  assert.equal((await host.run(["mount", "--bind", other, VERSION_FILE])).code, 0);
  const start = ["env", "MUSTER_BUILT=", process.execPath, MUSTER, "node", "start"];
  const { code, stderr } = await host.run(start, { timeoutMs: PATIENCE_MS });
  assert.equal(code, 1);
  assert.match(stderr, new RegExp(`Install a release that supports level ${PROTOCOL_VERSION}`));
  return async () => void (await host.run(["umount", VERSION_FILE]));
});

const evicted: Fault = async (scene, name) => {
  await scene.cluster.muster(name, "node", "stop");
  await scene.cluster.muster("n1", "node", "remove", name, "--force", "--keep-keys");
  await scene.cluster.muster("n1", "cluster", "set", "AddEvictDelay=0");
  await scene.cluster.try(name, "node", "start");
  return async () => {
    await scene.cluster.muster(name, "node", "stop");
    await scene.cluster.muster(name, "node", "reset", "--force");
    await scene.cluster.join("n1", name);
  };
};

/** Without retries, whose counts and pauses would differ between the nodes' answers. */
const brokenRole = command(
  "role create broken --preferred-owners n1,n2,n3 --no-wait RetryPeriodOnFailure=never -- /bin/false".split(" "),
  ["role", "delete", "broken", "--force"],
);

const tiedRole: Fault = async ({ cluster }, name) => {
  await cluster.muster("n1", "role", "create", "tied", "--preferred-owners", "n3,n1,n2", "--", "/bin/sleep", "1000000");
  const { resources } = await cluster.group("n1", "tied");
  await cluster.muster("n1", "resource", "set", resources[0]!, "--possible-owners", name);
  await cluster.untilOnline("n1", "tied", { on: name });
  return async () => void (await cluster.muster("n1", "role", "delete", "tied", "--force"));
};

const witnessGone: Fault = async (scene) => {
  const share = join(scene.shared, "witness");
  mkdirSync(share);
  await scene.cluster.muster("n1", "witness", "set", "fileShare", `SharePath=${share}`);
  // The command does not wait for its first record.
  await scene.cluster.until("the witness has its vote", async () => {
    const { witness } = await scene.cluster.api("n1").get<QuorumView>("/v1/quorum");
    return witness?.state === "Online";
  });
  rmSync(share, { recursive: true });
  return async () => void (await scene.cluster.muster("n1", "witness", "remove"));
};

export const MOMENTS: readonly Moment[] = [
  {
    name: "no-majority",
    isSampled: true,
    is: "Most nodes are lost",
    why: "quorum",
    begin: mostLost,
  },
  {
    name: "half-a-partition",
    is: "The network has split, and this is the smaller half",
    why: "quorum",
    begin: faults.cutOff,
  },
  {
    name: "all-apart",
    is: "The switch between the nodes is gone",
    why: "quorum",
    begin: faults.partitioned((names) => names.map((one) => [one])),
  },
  {
    name: "lost-node",
    isSampled: true,
    is: "A machine has lost power, or hangs",
    why: "n3",
    begin: faults.poweredOff,
  },
  {
    name: "two-do-not-hear-each-other",
    is: "Two nodes do not hear each other, and a third hears both",
    why: "n3",
    asked: ["n3"],
    begin: withdrawn,
  },
  {
    name: "stopped-service",
    is: "An administrator stopped the service of a node",
    why: "n3",
    begin: faults.stoppedInGoodOrder,
  },
  {
    name: "about-to-stop",
    is: "A stop was prepared and never carried out",
    why: "n3",
    begin: command(["node", "prepare-stop", "n3"], ["node", "resume", "n3"]),
  },
  {
    name: "drained-node",
    is: "An administrator drained a node and did not resume it",
    why: "n3",
    begin: command(["node", "drain", "n3"], ["node", "resume", "n3"]),
  },
  {
    name: "adapter-down",
    restMs: 18_000,
    is: "An adapter of a node has no link",
    why: "n3",
    begin: faults.adapterDown,
  },
  {
    name: "blocked-port",
    restMs: 60_000,
    is: "A firewall drops a port that the nodes need",
    why: "n3",
    begin: faults.datagramsBlocked,
  },
  { name: "hanging-disk", is: "The disk of a node does not answer", why: "n3", begin: faults.diskHangs },
  { name: "full-disk", is: "The disk of a node is full", why: "n3", begin: faults.diskIsFull },
  { name: "wrong-clock", restMs: 50_000, is: "The clock of a machine is wrong", why: "n3", begin: clockAhead },
  {
    name: "other-version",
    isSampled: true,
    is: "A node has another version of Muster",
    why: "n3",
    begin: otherVersion,
  },
  {
    name: "evicted-machine",
    is: "The machine was removed from the cluster while it was off",
    why: "n3",
    begin: evicted,
  },
  { name: "dead-witness", restMs: 25_000, is: "The witness does not work", why: "quorum", begin: witnessGone },
  { name: "failed-role", isSampled: true, is: "The program of a role cannot run", why: "broken", begin: brokenRole },
  {
    name: "no-node-for-a-role",
    is: "No node that is up may have the role",
    why: "tied",
    begin: faults.inTurn(tiedRole, faults.poweredOff),
  },
  {
    name: "role-on-hold",
    is: "A role was put on hold and forgotten",
    why: "web",
    begin: command(["role", "hold", "web"], ["role", "release", "web"]),
  },
  {
    name: "cluster-on-hold",
    is: "The cluster was put on hold and forgotten",
    why: "web",
    begin: command(["cluster", "hold", "--why", "new switch"], ["cluster", "release"]),
  },
];

/**
 * What `muster` prints on every node, with places for what differs each time.
 *
 * @param wanted no more is asked as soon as something is different: each command costs a second of a busy machine
 */
export async function whatIsSeen(
  scene: Scene,
  { is, why, asked }: Moment,
  sinceWallMs: number,
  wanted: string | null = null,
): Promise<string> {
  const textOf = (all: readonly string[]): string => `${is}.\n\n${all.join("\n")}`;
  const since = new Date(sinceWallMs).toISOString();
  const queries = [["status"], ["why", why], ["role", "list"], ["events", "--level", "warning", "--since", since]];
  const hosts = (asked ?? scene.names).filter((name) => scene.lab.host(name).isOn);
  const parts: string[] = [];
  for (const args of queries) {
    const asked = args[0] === "events" ? "muster events --level warning" : `muster ${args.join(" ")}`;
    const byText = new Map<string, string[]>();
    const output = await Promise.all(
      hosts.map(async (name) => [name, await scene.cluster.try(name, ...args)] as const),
    );
    for (const [name, { code, stdout, stderr }] of output) {
      const text = withPlaces(`${stdout}${stderr}${code === 0 ? "" : `exit code ${code}\n`}`);
      byText.set(text, [...(byText.get(text) ?? []), name]);
    }
    for (const [text, names] of byText) parts.push(`${names.join(", ")}$ ${asked}\n${text}`);
    if (wanted?.startsWith(textOf(parts)) === false) break;
  }
  return textOf(parts);
}

const PLACES: readonly (readonly [RegExp, string])[] = [
  [/\d{4}-\d\d-\d\d(T| )/g, ""],
  [/\b\d\d:\d\d:\d\d(\.\d+)?Z?/g, "TIME"],
  [/\b\d+(\.\d+)? (ms|s|min|h|seconds?|minutes?)( \d+ (s|min))?\b/g, "AGE"],
  [/\b\d+\.\d+\.\d+\b(?!\.)/g, "ID"],
  [/\b(view|process|pid) \d+/g, "$1 N"],
  // The version rises with each release, and a node names the last peer that it has refused.
  [new RegExp(`(?<=protocol version |this node (uses )?)${PROTOCOL_VERSION}\\b`, "g"), "OLD"],
  [new RegExp(`(?<=protocol version |this node (uses )?)${PROTOCOL_VERSION + 1}\\b`, "g"), "NEW"],
  [/Node [12](?= uses protocol)/g, "NODE"],
  [/according to n\d/g, "according to NODE"],
  // A machine that loses power may still see that its cable is dead, and report that.
  [/^TIME .*(the adapter eth0 has no link|will be restarted in AGE).*\n/gm, ""],
  // On a busy machine the others miss its adapters before they miss the machine.
  [/^TIME .* failed: No other node reaches it.*\n(TIME .* is partitioned: failed: .*\n)?/gm, ""],
  // These depend on how busy the machine is, and on which message a node gets first.
  [/^TIME .* (was stalled|learned that it was left out) .*\n/gm, ""],
  [/Last known: Pending/g, "Last known: Online"],
  // How a healthy node came depends on what was before.
  [/(n\d joined|It is an active member of) the cluster\.$/gm, "It takes roles."],
  [/Rule: joined;/g, "Rule: resumed;"],
  [/(?<=\S) {2,}/g, "  "],
  [/ +$/gm, ""],
];

/** The text without what differs each time. */
export function withPlaces(text: string): string {
  return PLACES.reduce((done, [pattern, place]) => done.replace(pattern, place), text);
}
