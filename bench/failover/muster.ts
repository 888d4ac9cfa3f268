import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { ApiClient } from "../../src/client/api-client.ts";
import type { Lab } from "../../src/lab/lab.ts";
import type { Failover } from "../../src/model/failovers.ts";
import { quoteCommandLine } from "../../src/model/text/command-line.ts";
import type { ClusterView } from "../../src/model/views.ts";
import { imitateVirtual } from "../../test/lab/support/virtual.ts";
import { until } from "../../test/support/until.ts";
import { THIS_BUILD, commandOf } from "../support/builds.ts";
import type { Build } from "../support/builds.ts";
import { succeed } from "../support/run.ts";
import type { Contender, FaultName, OwnFault } from "./contender.ts";
import { ADDRESS, PORT, SERVER } from "./role.ts";
import { stepsOf } from "./steps.ts";
import type { Gap } from "./steps.ts";

/** What is installed with the package: compiled, not the sources. */
export const COMPILED = fileURLToPath(new URL("../../dist/src/cli/main.js", import.meta.url));
const SERVICE = /main\.js service run/;
const COMMAND_LIMIT_MS = 90_000;
const WHOLE_LIMIT_MS = 90_000;
const POLL_LIMIT_MS = 1_500;
/** Trials must not exhaust the restart limits of the role. */
const FAILURES_ALLOWED = 10_000;

/** With which build the cluster of a lab was made: all later commands there are of the same one. */
const builds = new WeakMap<Lab, Build>();

export interface MusterOptions {
  readonly profile: "standard" | "fast";
  /** Otherwise a new owner also waits until the processes of a lost node have certainly exited. */
  readonly isServedByAddressOnly: boolean;
  readonly isVirtual?: boolean;
  readonly build: Build;
}

export class Muster implements Contender {
  readonly #lab: Lab;
  readonly #options: MusterOptions;

  constructor(lab: Lab, options: MusterOptions) {
    this.#lab = lab;
    this.#options = options;
  }

  async start(): Promise<void> {
    if (!existsSync(COMPILED)) throw new Error("dist/ is missing: npm run build");
    const { profile, build, isServedByAddressOnly } = this.#options;
    if (this.#options.isVirtual === true) for (const { name } of this.#lab.hosts) imitateVirtual(this.#lab, name);
    await formCluster(this.#lab, profile, build);
    const api = apiOf(this.#lab, "n1");
    await api.send("PATCH", "/v1/cluster", { body: { properties: { QuarantineThreshold: 0 } } });
    await api.send("POST", "/v1/groups", { body: { name: "web" } });
    await api.send("PATCH", "/v1/groups/web", { body: { properties: { FailoverThreshold: FAILURES_ALLOWED } } });
    await api.send("POST", "/v1/resources", {
      body: {
        name: "address",
        group: "web",
        type: "IP Address",
        privateProperties: { Address: ADDRESS, SubnetMask: "255.255.255.0" },
      },
    });
    await api.send("POST", "/v1/resources", {
      body: {
        name: "server",
        group: "web",
        type: "Generic Application",
        dependency: "[address]",
        properties: { RestartThreshold: FAILURES_ALLOWED, RestartDelay: 0 },
        privateProperties: {
          CommandLine: quoteCommandLine([process.execPath, SERVER, String(PORT)]),
          ServedByAddressOnly: Number(isServedByAddressOnly),
        },
      },
    });
    await api.send("POST", "/v1/groups/web/online", { body: {} });
  }

  async isWhole(): Promise<boolean> {
    const views = await Promise.all(this.#lab.hosts.map(({ name }) => viewOf(this.#lab, name)));
    return views.every(
      (view) =>
        view?.state === "Active" &&
        view.nodesUp === this.#lab.hosts.length &&
        view.groupsOnline === view.groups &&
        view.epoch === views[0]!.epoch,
    );
  }

  async inject(fault: OwnFault, node: string, target: string): Promise<void> {
    const host = this.#lab.host(node);
    switch (fault) {
      case "service crashed":
        return void host.kill(SERVICE, "SIGKILL");
      case "clean stop":
        return void host.kill(SERVICE, "SIGTERM");
      case "planned move":
        return void (await apiOf(this.#lab, target).send("POST", "/v1/groups/web/move", { body: { node: target } }));
    }
  }

  async steps(node: string, gap: Gap): Promise<readonly number[] | null> {
    // An earlier build may not have the command.
    const reported = await muster(this.#lab, node, "history", "failovers", "--role", "web", "--json").catch(() => "[]");
    const last = (JSON.parse(reported) as readonly Failover[]).at(-1);
    const log = join(this.#lab.host(node).stateDirectory, "corosync", "corosync.log");
    return last === undefined ? null : stepsOf(gap, last, readFileSync(log, "utf8"));
  }

  async repair(fault: FaultName, node: string): Promise<void> {
    const host = this.#lab.host(node);
    if (fault === "node killed") await this.#lab.powerOn(node);
    if (fault === "link cut" || fault === "carrier lost") await this.#lab.heal(node);
    if (fault === "clean stop")
      await until("the service has exited", async () => host.processId(SERVICE) === null, {
        limitMs: WHOLE_LIMIT_MS,
        everyMs: 10,
      });
    if (fault === "node killed" || fault === "service crashed" || fault === "clean stop")
      await muster(this.#lab, node, "node", "start");
  }
}

/** A cluster on all hosts of a lab, made with the command. @throws Error */
export async function formCluster(lab: Lab, profile: string, build = THIS_BUILD): Promise<void> {
  builds.set(lab, build);
  const [first, ...others] = lab.hosts;
  await muster(lab, first!.name, "cluster", "create", "bench", "--profile", profile);
  for (const host of others) await joinNode(lab, first!.name, host.name);
  await untilUp(lab, lab.hosts.length);
}

/** One more node. @throws Error */
export async function joinNode(lab: Lab, through: string, name: string): Promise<void> {
  const { token } = JSON.parse(await muster(lab, through, "node", "token", "--json")) as { readonly token: string };
  await muster(lab, name, "node", "join", token);
}

/** @throws Error */
export async function untilUp(lab: Lab, count: number): Promise<void> {
  await until(
    `${count} nodes are up`,
    async () => {
      const view = await viewOf(lab, "n1");
      return view?.state === "Active" && view.nodesUp === count;
    },
    { limitMs: WHOLE_LIMIT_MS, everyMs: 10 },
  );
}

/** Runs the command on a host. @returns what it printed @throws Error with its error output when it failed */
export function muster(lab: Lab, host: string, ...args: readonly string[]): Promise<string> {
  return succeed(lab.host(host), [...commandOf(builds.get(lab) ?? THIS_BUILD), ...args], COMMAND_LIMIT_MS);
}

export function socketOf(lab: Lab, host: string): string {
  return join(lab.host(host).stateDirectory, "nodes", host, "api.sock");
}

export function apiOf(lab: Lab, host: string): ApiClient {
  return new ApiClient({ socket: socketOf(lab, host) });
}

/** @returns null when the node does not answer */
export async function viewOf(lab: Lab, host: string): Promise<ClusterView | null> {
  if (!lab.host(host).isOn) return null;
  return apiOf(lab, host)
    .get<ClusterView>("/v1/cluster", { timeoutMs: POLL_LIMIT_MS })
    .catch(() => null);
}
