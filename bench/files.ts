import type { Lab, LabHost } from "../src/lab/lab.ts";
import { PLAIN_PORT, startPlainSamba } from "../test/files/plain-samba.ts";
import { addressOf, createScaleOut, leaderOf, powerOn, SCALE_OUT_LAB, untilServing } from "../test/files/scale-out.ts";
import { connectAs, PASSWORD } from "../test/files/smb.ts";
import { LabCluster } from "../test/lab/support/cluster.ts";
import { withLab } from "../test/lab/support/with-lab.ts";
import { sh } from "../test/storage/rounds/commands.ts";
import { prepareHost } from "../test/volumes/ceph.ts";
import { PATH } from "../test/volumes/rig.ts";
import { evictionOf, followerOf, startCtdb } from "./files/by-hand.ts";
import { goal, print, summarize } from "./report.ts";
import type { CaseResult } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { needRoot, readOptions, printNote } from "./support/options.ts";

/** `sudo npm run bench -- files` [--trials 3] [--json]. See docs/benchmarks.md. */

const TRIALS = 3;
/** Large enough that the open, which CTDB slows by a few milliseconds, is a small part of a copy. */
const MIB = 96;
const PASSES = 11;

/** From the power-off of a node until a file that was open exclusively there is open on another one. */
async function reopenMs(lab: Lab, lost: LabHost, name: string, fence = ""): Promise<number> {
  const survivor = lab.hosts.find((host) => host !== lost)!;
  const holder = await connectAs(lab.client, addressOf(lab, lost.name), "docs");
  const next = await connectAs(lab.client, addressOf(lab, survivor.name), "docs");
  const expect = (answer: string): void => {
    if (answer !== "1") throw new Error(`${name} cannot be opened and written: ${answer}`);
  };
  expect(await holder(`s.write(s.open('${name}'), b'x')`));
  const offMs = Date.now();
  await lab.powerOff(lost.name);
  const fenced = sh(lab.client, fence);
  expect(await next(`s.write(s.open_when_free('${name}'), b'y')`));
  const lengthMs = Date.now() - offMs;
  await fenced;
  printNote(`${name}: open again after ${lengthMs} ms`);
  return lengthMs;
}

/** Both servers run on n1, on the same mount, and take turns. */
async function throughput(lab: Lab, kind: "writes" | "reads"): Promise<[ours: CaseResult, plain: CaseResult]> {
  const [ours, plain] = [445, PLAIN_PORT].map((port) => ({ port, rates: [] as number[] }));
  const copy = kind === "writes" ? "put /run/big big" : "get big /dev/null";
  for (let pass = 0; pass <= PASSES; pass++)
    for (const { port, rates } of pass % 2 === 0 ? [ours!, plain!] : [plain!, ours!]) {
      const login = `//${addressOf(lab, "n1")}/docs -p ${port} -U alice%${PASSWORD}`;
      const output = await sh(lab.client, `smbclient ${login} -c '${copy}' 2>&1`);
      if (pass > 0) rates.push(Number(/average ([\d.]+)/.exec(output)![1]) / 1_024);
    }
  return [summarize(`${kind}, Muster`, "MiB/s", ours!.rates), summarize(`${kind}, plain Samba`, "MiB/s", plain!.rates)];
}

/** The hosts restart without Muster. */
async function byHandMs(lab: Lab, isTuned: boolean): Promise<number> {
  for (const host of lab.hosts) {
    if (host.isOn) await lab.powerOff(host.name);
    await sh(lab.client, await evictionOf(lab, host));
    await lab.powerOn(host.name);
    await prepareHost(host);
  }
  await startCtdb(lab, isTuned);
  const lost = await followerOf(lab);
  return reopenMs(lab, lost, isTuned ? "tuned" : "default", isTuned ? await evictionOf(lab, lost) : "");
}

needRoot();
cleanUpAfterExit();
const { trials, json } = readOptions();
await withLab(SCALE_OUT_LAB, async (lab) => {
  const cluster = new LabCluster(lab);
  await createScaleOut(cluster);
  const lengths: number[] = [];
  // The leader of CTDB is the slower case.
  while (lengths.length < (trials ?? TRIALS)) {
    const lost = await leaderOf(lab);
    lengths.push(await reopenMs(lab, lab.host(lost), `muster-${lengths.length}`));
    await powerOn(cluster, lost);
    await untilServing(cluster, 3);
  }
  await sh(lab.client, `head -c ${MIB}M /dev/urandom > /run/big`);
  await startPlainSamba(lab.host("n1"), `${PATH}/plain`);
  const [writes, reads] = [await throughput(lab, "writes"), await throughput(lab, "reads")];
  const ours = summarize("power-off to next open, Muster", "ms", lengths);
  const tuned = summarize("power-off to next open, tuned CTDB, fenced at once", "ms", [await byHandMs(lab, true)]);
  const alone = summarize("power-off to next open, CTDB and CephFS alone", "ms", [await byHandMs(lab, false)]);
  const goals = [
    goal("power-off to next open, Muster / CTDB and CephFS alone", ours.median / alone.median, "<= 0.15"),
    goal("writes, Muster / plain Samba", writes[0].median / writes[1].median, ">= 0.95"),
    goal("reads, Muster / plain Samba", reads[0].median / reads[1].median, ">= 0.95"),
  ];
  print("files", [ours, alone, tuned, ...writes, ...reads], goals, json);
});
