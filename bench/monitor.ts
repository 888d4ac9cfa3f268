import { parseArgs } from "node:util";
import { musterStarts, pacemakerStarts } from "./monitor/agents.ts";
import { applicationsCost } from "./monitor/applications.ts";
import { clientCheckCost } from "./monitor/clients.ts";
import { readinessCost } from "./monitor/readiness.ts";
import { goal, print, summarize } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { needRoot, printNote } from "./support/options.ts";

/**
 * What many resources cost on one node: `sudo npm run bench -- monitor` [--json] [--seconds 60] [--only PART].
 * The parts: *applications*, 500 of them at their default intervals; *agents*, how long 200 OCF agents that do nothing
 * take to start, beside Pacemaker with the same; *readiness*, what the checks of 200 roles add to an idle node;
 * *clients*, what it costs a node to check 100 roles of another as a client would.
 */

const APPLICATIONS = 500;
const AGENTS = 200;
const ROLES = 200;
const CHECKED_ROLES = 100;

const { values } = parseArgs({
  options: { json: { type: "boolean" }, seconds: { type: "string", default: "60" }, only: { type: "string" } },
});
const figures: ReturnType<typeof summarize>[] = [];
const goals: ReturnType<typeof goal>[] = [];

async function applications(): Promise<void> {
  printNote(`${APPLICATIONS} applications`);
  const cost = await applicationsCost(APPLICATIONS, Number(values.seconds));
  figures.push(
    summarize(`${APPLICATIONS} applications: online`, "s", [cost.startSeconds]),
    summarize(`${APPLICATIONS} applications: processor share of the monitor`, "% of a core", [cost.percent]),
    summarize(`${APPLICATIONS} applications: memory of the monitor (PSS)`, "MB", [cost.memoryMb]),
    summarize("baseline: memory of a monitor that runs nothing (PSS)", "MB", [cost.emptyMb]),
  );
  goals.push(goal("processor share, % of a core", cost.percent, "<= 3"), goal("memory, MB", cost.memoryMb, "<= 60"));
}

async function agents(): Promise<void> {
  printNote(`${AGENTS} agents, started by Muster`);
  const muster = await musterStarts(AGENTS);
  printNote(`${AGENTS} agents, started by Pacemaker`);
  const pacemaker = await pacemakerStarts(AGENTS);
  figures.push(
    summarize(`${AGENTS} agents: started by Muster`, "s", [muster]),
    summarize(`baseline: ${AGENTS} agents: started by Pacemaker`, "s", [pacemaker]),
  );
  goals.push(goal("time to start the agents, of Pacemaker's", muster / pacemaker, "<= 0.5"));
}

async function readiness(): Promise<void> {
  printNote(`readiness checks of ${ROLES} roles`);
  const { withChecks, withoutChecks } = await readinessCost(ROLES);
  figures.push(
    summarize(`idle node with ${ROLES} roles that it checks`, "% of a core", [withChecks]),
    summarize("baseline: the same node without the checks", "% of a core", [withoutChecks]),
  );
  goals.push(goal("readiness checks add, % of a core", withChecks - withoutChecks, "<= 1"));
}

async function clients(): Promise<void> {
  printNote(`checks of ${CHECKED_ROLES} roles from another node`);
  const { withChecks, withoutChecks, accepted } = await clientCheckCost(CHECKED_ROLES, Number(values.seconds));
  figures.push(
    summarize(`idle node that checks ${CHECKED_ROLES} roles as a client`, "% of a core", [withChecks]),
    summarize("baseline: the same node with ClientCheck off", "% of a core", [withoutChecks]),
  );
  goals.push(
    goal("client checks add, % of a core", withChecks - withoutChecks, "<= 1"),
    goal("connections that the servers saw", accepted, "<= 0"),
  );
}

const parts = Object.entries({ applications, agents, readiness, clients });
const chosen = parts.filter(([name]) => values.only === undefined || name === values.only);
if (chosen.length === 0) throw new Error(`--only: one of ${parts.map(([name]) => name).join(", ")}`);
needRoot();
cleanUpAfterExit();
for (const [, measure] of chosen) await measure();
print("monitor", figures, goals, values.json ?? false);
