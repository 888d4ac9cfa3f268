import { install } from "../scripts/testing/packages.ts";
import { HOST_PROGRAMS, PATRONI_PROGRAMS } from "../scripts/testing/suites.ts";
import { nowMs } from "../test/lab/support/clock.ts";
import { LabCluster } from "../test/lab/support/cluster.ts";
import { OLD_ADDRESSES, startOldSite } from "../test/lab/support/keepalived.ts";
import { installUnit } from "../test/lab/support/units.ts";
import { withLab } from "../test/lab/support/with-lab.ts";
import { PacemakerSite, typedIn } from "../test/matrix/stories/pacemaker-site.ts";
import { untilFollowing, untilWaiting } from "../test/postgresql/support/following.ts";
import { Patroni } from "../test/postgresql/support/patroni.ts";
import { ADDRESS, CREATE_LEDGER, PROGRAMS, ROLE, Site } from "../test/postgresql/support/site.ts";
import { sh } from "../test/storage/rounds/commands.ts";
import { Asker } from "./failover/asker.ts";
import { PORT } from "./failover/role.ts";
import { goal, print, summarize } from "./report.ts";
import type { CaseResult, Goal } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { chosen, needRoot, printNote, readOptions } from "./support/options.ts";

/** `sudo npm run bench -- move-in` [--only keepalived|patroni|pacemaker] [--only small] [--trials 3] [--json]. */

const TRIALS = 3;
/** Each unit of pgbench's scale has 15 MB. */
const SCALES = { large: 137, small: 1 };

needRoot();
const options = readOptions();
const parts = chosen(["keepalived", "patroni", "pacemaker"], options.only);
install([...HOST_PROGRAMS, ...PATRONI_PROGRAMS, "psql", "keepalived", "nginx", "systemctl", "dbus-daemon"]);
cleanUpAfterExit();

const results: CaseResult[] = [];
const goals: Goal[] = [];
if (parts.includes("keepalived")) {
  results.push(summarize("from keepalived", "ms", await repeat(fromKeepalived)));
  goals.push(goal("outage from keepalived, ms", results.at(-1)!.median, "<= 2000"));
}
if (parts.includes("patroni")) {
  const trials = await repeat(fromPatroni);
  const [own, takeOver] = (["switchover", "takeover"] as const).map((what) =>
    summarize(
      `Patroni's ${what}`,
      "ms",
      trials.map((one) => one[what]),
    ),
  );
  results.push(own!, { ...takeOver!, case: "from Patroni" });
  goals.push(goal("outage from Patroni / its own switchover", takeOver!.median / own!.median, "<= 2"));
}
if (parts.includes("pacemaker")) {
  const trials = await repeat(fromPacemaker);
  const own = summarize(
    "Pacemaker's move",
    "ms",
    trials.flatMap(({ moves }) => moves),
  );
  const takeOver = summarize(
    "from Pacemaker",
    "ms",
    trials.map(({ takeover }) => takeover),
  );
  results.push(own, takeOver);
  results.push(
    summarize(
      "Muster's move afterwards",
      "ms",
      trials.map(({ byMuster }) => byMuster),
    ),
  );
  results.push(
    summarize(
      "back to Pacemaker",
      "ms",
      trials.map(({ back }) => back),
    ),
  );
  goals.push(goal("outage from Pacemaker / its own move", takeOver.median / own.median, "<= 2"));
  goals.push(goal("typed commands", typedIn(/^\d\./).length, "<= 10"));
}
print("move-in", results, goals, options.json);

/** A site moves in only once, so each trial has a lab of its own. */
async function repeat<Value>(trial: () => Promise<Value>): Promise<Value[]> {
  const values: Value[] = [];
  while (values.length < (options.trials ?? TRIALS)) {
    values.push(await trial());
    printNote(`${trial.name}: ${JSON.stringify(values.at(-1))}`);
  }
  return values;
}

/** @returns the longest time in which one of the addresses gave no answer */
function fromKeepalived(): Promise<number> {
  return withLab({ hosts: 2, hasSystemd: true }, async (lab) => {
    for (const host of lab.hosts) installUnit(host);
    const [cluster] = await Promise.all([LabCluster.create(lab), startOldSite(lab.hosts, PORT)]);
    await cluster.muster("n1", ...`role create proxy --address ${OLD_ADDRESSES} --unit nginx --no-start`.split(" "));
    const askers = OLD_ADDRESSES.map((address) => new Asker(lab, address));
    for (const asker of askers) asker.start();
    await Promise.all(askers.map((asker) => asker.current()));
    const takeOver = cluster.muster("n1", "role", "start", "proxy", "--when-free", "--fix");
    await untilWaiting({ cluster, asked: "n1" }, /is in use/);
    for (const host of lab.hosts.toReversed()) await sh(host, "systemctl disable --now keepalived");
    await takeOver;
    await Promise.all(askers.map((asker) => asker.first(nowMs(), 60_000, () => true).then(() => asker.stop())));
    const gaps = askers.flatMap(({ replies }) => {
      const times = replies.map(({ receivedMs }) => receivedMs).sort((a, b) => a - b);
      return times.slice(1).map((atMs, at) => atMs - times[at]!);
    });
    return Math.round(Math.max(...gaps));
  });
}

/** The longest times without an acknowledged commit. @throws if one is lost */
async function fromPatroni(): Promise<{ switchover: number; takeover: number }> {
  const outages = { switchover: 0, takeover: 0 };
  await Site.with({ nodes: 2, others: ["db1", "db2"] }, async (site) => {
    const measure = async (what: keyof typeof outages, step: () => Promise<unknown>): Promise<void> => {
      await site.untilWriting();
      const sinceMs = Date.now();
      await step();
      await site.untilWriting();
      outages[what] = site.longestGapMs(sinceMs);
    };
    const patroni = new Patroni(site.lab, site.lab.hosts.slice(2));
    await Promise.all(patroni.hosts.map((host) => patroni.boot(host)));
    const first = await patroni.untilPrimary();
    const second = patroni.hosts.find(({ name }) => name !== first.host)!.name;
    const url = `postgresql://postgres@${first.address}/postgres`;
    const scale = SCALES[options.only.includes("small") ? "small" : "large"];
    const fill = `${PROGRAMS}/pgbench --initialize --quiet --scale ${scale} ${url}
      ${PROGRAMS}/psql -Xq ${url} -c "${CREATE_LEDGER}" -c checkpoint`;
    await sh(site.lab.client, fill, { limitMs: 900_000 });
    await site.writeTo([...patroni.addresses, ADDRESS]);
    await patroni.untilPrimary();
    await measure("switchover", () => patroni.switchOver(first.host, second));
    await patroni.untilPrimary();
    const follow = `--follow postgresql://postgres@${patroni.addresses}`;
    await site.muster(`role create ${ROLE} ${await site.template()} --replicas 1 --address ${ADDRESS} ${follow}`);
    await untilFollowing(site);
    const takeOver = site.muster(`role take-over ${ROLE}`);
    await untilWaiting(site, /is the primary/);
    await measure("takeover", async () => {
      await patroni.stop(first.host);
      await patroni.stop(second);
      await takeOver;
    });
    await site.checkWrites();
  });
  return outages;
}

/** The longest times without an acknowledged commit. @throws if one is lost */
function fromPacemaker(): Promise<{ moves: number[]; takeover: number; byMuster: number; back: number }> {
  return PacemakerSite.with(async (site) => {
    const moves = [await site.outageOf(() => site.moveTo("n2")), await site.outageOf(() => site.moveTo("n1"))];
    const takeover = await site.outageOf(async () => {
      await site.typeAll(/^1\./);
      await site.takeOver();
      await site.typeAll(/^3\./);
    });
    const byMuster = await site.outageOf(() => site.checkAndMove());
    return { moves, takeover, byMuster, back: await site.outageOf(() => site.goBack()) };
  });
}
