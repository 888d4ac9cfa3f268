import { createInterface } from "node:readline";
import type { Failover } from "../../src/model/failovers.ts";
import type { Profile } from "../../src/model/heartbeat.ts";
import type { GroupView } from "../../src/model/views.ts";
import type { Site } from "../../test/matrix/site.ts";
import { diskNamed } from "../../test/matrix/stories/pool-site.ts";
import { sh, until } from "../../test/storage/rounds/commands.ts";
import { goal, summarize } from "../report.ts";
import type { CaseResult, Goal } from "../report.ts";
import { THIS_BUILD } from "../support/builds.ts";
import type { Build } from "../support/builds.ts";
import { printNote } from "../support/options.ts";
import { useTraffic } from "../support/storage-traffic.ts";
import { failoverOf, settle, stepsOf, untilWhole, withPool } from "./site.ts";

/** The power-off of a node that is the coordinator of a volume, and runs a guest on it. */

const VOLUME = "files";
const GUEST = "guest";
/** The other node creates a file ten times a second. */
const WRITER = `echo $$ > /run/writer
while :; do date | dd of=/ClusterStorage/${VOLUME}/file conv=fsync status=none && echo; sleep 0.1; done`;

interface Series {
  readonly pause: CaseResult;
  readonly beyondDetection: CaseResult;
  readonly restart: CaseResult;
  readonly steps: readonly CaseResult[];
}

/** @param earlier the peer; null = this build on a private network */
export async function measurePause(
  profile: Profile,
  trials: number,
  earlier: Build | null,
): Promise<{ figures: CaseResult[]; goals: Goal[] }> {
  const names = [THIS_BUILD.name, earlier?.name ?? "without tunnels"];
  const all: Trial[][] = [[], []];
  await withPool(THIS_BUILD, profile, (own) =>
    withPool(earlier ?? THIS_BUILD, profile, async (other) => {
      if (earlier === null) await useTraffic(other.cluster, other.nodes, "plain");
      const sites = [own, other];
      const volumeRoles = await Promise.all(sites.map((site) => setUp(site, trials)));
      for (let number = 1; number <= trials; number++) {
        // Both take turns, so that a change in the load of the machine meets both.
        for (const at of number % 2 === 0 ? [1, 0] : [0, 1]) {
          const one = await trial(sites[at]!, volumeRoles[at]!);
          all[at]!.push(one);
          printNote(
            `${names[at]}, trial ${number}: pause ${one.pauseMs} ms; beyond detection ${beyondDetectionMs(one)} ms, ` +
              `guest ${restartMs(one)} ms`,
          );
        }
        if (number < trials) await Promise.all(sites.map(repair));
      }
    }),
  );
  const [ours, peer] = [seriesOf(names[0]!, all[0]!), seriesOf(names[1]!, all[1]!)];
  const ratio = (figure: Exclude<keyof Series, "steps">): number => ours[figure].median / peer[figure].median;
  return {
    figures: [ours, peer].flatMap(({ pause, beyondDetection, restart, steps }) => [
      pause,
      beyondDetection,
      restart,
      ...steps,
    ]),
    goals:
      earlier === null
        ? [goal("pause of a volume, tunnels / plain", ratio("pause"), "<= 1")]
        : [
            goal(`pause of a volume beyond detection, to ${earlier.name}`, ratio("beyondDetection"), "<= 0.5"),
            goal(`restart of a guest beyond detection, to ${earlier.name}`, ratio("restart"), "<= 0.5"),
          ],
  };
}

/** @returns the role of the volume */
async function setUp(site: Site, trials: number): Promise<string> {
  await site.muster(`volume add ${VOLUME} --size 256M`);
  const { role: group, ownerNode } = await diskNamed(site, VOLUME);
  // It has nothing to boot. Its restart counts until QEMU runs it.
  await site.muster(`vm create ${GUEST} --volume ${VOLUME} --size 8M --memory 32M --no-start`);
  await site.muster(`role start ${GUEST} --on ${ownerNode}`);
  for (const role of [group, GUEST]) await site.muster(`role set '${role}' FailoverThreshold=${trials + 1}`);
  await untilWhole(site);
  return group;
}

function seriesOf(name: string, all: readonly Trial[]): Series {
  const figure = (text: string, of: (one: Trial) => number): CaseResult =>
    summarize(`${text}, ${name}`, "ms", all.map(of));
  return {
    pause: figure("pause of a volume", ({ pauseMs }) => pauseMs),
    beyondDetection: figure("the same beyond detection", beyondDetectionMs),
    restart: figure("restart of a guest beyond detection", restartMs),
    steps: [...stepsOf(all.map(({ volume }) => volume)), ...stepsOf(all.map(({ guest }) => guest))],
  };
}

interface Trial {
  readonly pauseMs: number;
  /** The wall time of the first write afterwards. */
  readonly writtenMs: number;
  readonly volume: Failover;
  readonly guest: Failover;
}

function beyondDetectionMs({ writtenMs, volume }: Trial): number {
  return writtenMs - volume.decidedMs;
}

function restartMs({ volume, guest }: Trial): number {
  return guest.onlineMs! - volume.decidedMs;
}

/** Both roles stay where they have gone, so the nodes fail in turn. */
async function trial(site: Site, volumeRole: string): Promise<Trial> {
  const coordinator = (await site.ask<GroupView>(`/groups/${GUEST}`))!.ownerNode!;
  const other = site.lab.host(site.nodes.find((node) => node !== coordinator)!);
  const times: number[] = [];
  const writer = other.spawn(["sh", "-c", WRITER], { stdio: ["ignore", "pipe", "ignore"] });
  createInterface(writer.stdout!).on("line", () => times.push(Date.now()));
  await settle();
  await until("the volume takes writes", () => times.at(-1)! > Date.now() - 1_000);
  const offMs = Date.now();
  await site.powerOff(coordinator);
  // An answer that was on its way is not one of the next coordinator.
  const silentMs = Date.now() + 1_000;
  const writtenMs = await until("the volume takes writes again", () => times.find((atMs) => atMs > silentMs));
  await sh(other, "kill $(cat /run/writer)");
  const guest = await failoverOf(site, GUEST, offMs);
  const volume = await failoverOf(site, volumeRole, offMs);
  return { pauseMs: writtenMs - offMs, writtenMs, volume, guest };
}

async function repair(site: Site): Promise<void> {
  const lost = site.lab.hosts.find(({ isOn }) => !isOn)!;
  await site.boot(lost.name);
  await untilWhole(site);
  await sh(lost, `until grep -q '/${VOLUME} nfs4' /proc/mounts; do sleep 0.5; done`);
}
