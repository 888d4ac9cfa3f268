import { parseArgs } from "node:util";
import { musterStarts, pacemakerStarts } from "./monitor/agents.ts";
import { applicationsCost } from "./monitor/applications.ts";
import { goal, print, summarize } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { needRoot, talk } from "./support/options.ts";

/**
 * What many resources cost on one node: `sudo npm run bench:monitor` [-- --json] [-- --seconds 60]. 500 generic
 * applications at their default intervals, and how long 200 OCF agents that do nothing take to start, beside Pacemaker
 * with the same.
 */

const APPLICATIONS = 500;
const AGENTS = 200;

const { values } = parseArgs({ options: { json: { type: "boolean" }, seconds: { type: "string", default: "60" } } });
needRoot();
cleanUpAfterExit();
talk(`${APPLICATIONS} applications`);
const cost = await applicationsCost(APPLICATIONS, Number(values.seconds));
talk(`${AGENTS} agents, started by Muster`);
const muster = await musterStarts(AGENTS);
talk(`${AGENTS} agents, started by Pacemaker`);
const pacemaker = await pacemakerStarts(AGENTS);

print(
  "monitor",
  [
    summarize(`${APPLICATIONS} applications: online`, "s", [cost.startSeconds]),
    summarize(`${APPLICATIONS} applications: processor share of the monitor`, "% of a core", [cost.percent]),
    summarize(`${APPLICATIONS} applications: memory of the monitor (PSS)`, "MB", [cost.memoryMb]),
    summarize("baseline: memory of a monitor that runs nothing (PSS)", "MB", [cost.emptyMb]),
    summarize(`${AGENTS} agents: started by Muster`, "s", [muster]),
    summarize(`baseline: ${AGENTS} agents: started by Pacemaker`, "s", [pacemaker]),
  ],
  [
    goal("processor share, % of a core", cost.percent, "<= 3"),
    goal("memory, MB", cost.memoryMb, "<= 60"),
    goal("time to start the agents, of Pacemaker's", muster / pacemaker, "<= 0.5"),
  ],
  values.json ?? false,
);
