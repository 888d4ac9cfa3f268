import { readFileSync } from "node:fs";
import type { Lab } from "../../src/lab/lab.ts";
import { ClientCheck } from "../../src/model/status/client-checks.ts";
import type { GroupView } from "../../src/model/views.ts";
import { activityOf, sumOf } from "../../test/lab/support/activity.ts";
import { LabCluster } from "../../test/lab/support/cluster.ts";
import { withLab } from "../../test/lab/support/with-lab.ts";
import { until } from "../../test/support/until.ts";
import { pause } from "../support/wait.ts";

/** What the checks from another node add to the node that makes all of them: two nodes, with all roles on the other. */
export interface ClientCheckCost {
  /** Of a core. */
  readonly withChecks: number;
  readonly withoutChecks: number;
  /** The connections that the servers have accepted meanwhile. Each could be a line in a log. */
  readonly accepted: number;
}

const PORT = 8_080;
const ACCEPTED_FILE = "/run/accepted";
const QUIET_MS = 10_000;
/** One process listens for all roles, whose own programs only sleep. */
const SERVER = `const { appendFileSync } = require("node:fs"); appendFileSync("${ACCEPTED_FILE}", "");
  require("node:net").createServer((socket) => { appendFileSync("${ACCEPTED_FILE}", "."); socket.destroy(); })
    .listen(${PORT})`;

export function clientCheckCost(count: number, seconds: number): Promise<ClientCheckCost> {
  return withLab({ hosts: 2 }, async (lab) => {
    const owner = lab.host("n1");
    const cluster = await LabCluster.create(lab, { profile: "slow" });
    const api = cluster.api(owner.name);
    // A paused node takes no roles, and still checks.
    await cluster.muster(owner.name, "node", "pause", "n2");
    owner.spawn([process.execPath, "-e", SERVER], { stdio: "ignore" });
    const names = Array.from({ length: count }, (_, number) => `r${number}`);
    for (const [number, name] of names.entries()) {
      const add = (word: string, type: string, privateProperties: object): Promise<unknown> =>
        api.send("POST", "/v1/resources", { body: { name: `${name} ${word}`, group: name, type, privateProperties } });
      await api.send("POST", "/v1/groups", { body: { name } });
      await add("address", "IP Address", { Address: `10.77.0.${100 + number}` });
      await add("program", "Generic Application", { CommandLine: "sleep 100000", Port: PORT });
      await api.send("POST", `/v1/groups/${name}/online`, { body: {} });
    }
    const isChecked = ({ ownerNode, clientCheck }: GroupView): boolean =>
      ownerNode === owner.name && clientCheck?.state === "reachable";
    const areChecked = async (): Promise<boolean> =>
      (await api.get<GroupView[]>("/v1/groups")).filter(isChecked).length === count;
    const percentWith = async (mode: number): Promise<number> => {
      for (const name of names)
        await api.send("PATCH", `/v1/groups/${name}`, { body: { properties: { ClientCheck: mode } } });
      if (mode !== ClientCheck.off) await until("all are reached", areChecked, { limitMs: 120_000, everyMs: 1_000 });
      return percentOfChecker(lab, seconds);
    };
    // The checks come first, so that the warming up of the service counts against them.
    const withChecks = await percentWith(ClientCheck.report);
    const withoutChecks = await percentWith(ClientCheck.off);
    const accepted = readFileSync(`/proc/${owner.initProcessId}/root${ACCEPTED_FILE}`).length;
    return { withChecks, withoutChecks, accepted };
  });
}

async function percentOfChecker(lab: Lab, seconds: number): Promise<number> {
  await pause(QUIET_MS);
  const activities = await activityOf([lab.host("n2")], seconds, (line) => line);
  return sumOf(activities.map(({ busyPercent }) => busyPercent));
}
