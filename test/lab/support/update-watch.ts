import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../../src/lab/lab.ts";
import type { NodeView } from "../../../src/model/views.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { nowMs } from "./clock.ts";
import type { LabCluster } from "./cluster.ts";
import { inHost } from "./units.ts";
import type { RoleAnswer, UpdateRole } from "./update-evidence.ts";

const CLIENTS = fileURLToPath(new URL("./programs/role-clients.ts", import.meta.url));
const POLL_MS = 200;
const POLL_LIMIT_MS = 1_000;

/** A client on each role, and an observer of which nodes are down. */
export class UpdateWatch {
  /** By role, in order. */
  readonly answers: ReadonlyMap<string, RoleAnswer[]>;
  /** See UpdateEvidence. */
  readonly downTogether = new Set<string>();
  readonly #cluster: LabCluster;
  readonly #stop: () => void;
  #isWatching = true;

  constructor(cluster: LabCluster, roles: readonly UpdateRole[]) {
    this.#cluster = cluster;
    this.answers = new Map(roles.map(({ name }) => [name, []]));
    // Real clients do not share the processors of the nodes, and so do not wait for them.
    const args = ["nice", "-n", "-15", process.execPath, "--disable-warning=ExperimentalWarning", CLIENTS];
    const clients = cluster.lab.client.spawn([...args, JSON.stringify(roles)], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    createInterface({ input: clients.stdout! }).on("line", (line) => {
      const [role, atMs, node, process, ...values] = line.split(" ") as [string, string, string, string];
      this.answers.get(role)!.push({ atMs: Number(atMs), node, process: Number(process), values: values.map(Number) });
    });
    this.#stop = () => clients.kill("SIGKILL");
    void this.#watchNodes();
  }

  /** Waits for a new answer from every role, so that a gap which is still open is not overlooked. */
  async untilAllAnswer(): Promise<void> {
    const sinceMs = nowMs();
    const silent = (): string[] =>
      [...this.answers].filter(([, answers]) => (answers.at(-1)?.atMs ?? 0) < sinceMs).map(([name]) => name);
    await this.#cluster.until(
      "every role answers",
      async () => silent().length === 0,
      () => `(not ${silent().join(", ")})`,
    );
  }

  stop(): void {
    this.#isWatching = false;
    this.#stop();
  }

  async #watchNodes(): Promise<void> {
    const { hosts } = this.#cluster.lab;
    const note = (names: readonly string[]): void => {
      if (names.length > 0 && this.#isWatching) this.downTogether.add(names.toSorted().join(","));
    };
    while (this.#isWatching) {
      const stopped = hosts.filter((host) => !hasService(host)).map(({ name }) => name);
      note(stopped);
      for (const { name } of hosts.filter((host) => !stopped.includes(host.name))) {
        const nodes = await this.#cluster
          .api(name)
          .get<NodeView[]>("/v1/nodes", { timeoutMs: POLL_LIMIT_MS })
          .catch(() => []);
        // A node that is joining only knows the past.
        if (!nodes.some((node) => node.name === name && node.known === null && node.state === "Up")) continue;
        note(nodes.filter(({ state }) => state !== "Up").map((node) => node.name));
        break;
      }
      await sleepMs(POLL_MS);
    }
  }
}

function hasService(host: LabHost): boolean {
  try {
    const events = readFileSync(inHost(host, "/sys/fs/cgroup/system.slice/muster.service/cgroup.events"), "utf8");
    return events.includes("populated 1");
  } catch {
    return false;
  }
}
