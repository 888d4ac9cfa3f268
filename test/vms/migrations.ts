import assert from "node:assert/strict";
import { QEMU_PROGRAM } from "../../src/drivers/qemu/capabilities.ts";
import { sendSignal } from "../../src/lab/processes.ts";
import { sh, until } from "../storage/rounds/commands.ts";
import { checkSafety } from "../support/safety.ts";
import { untilActive } from "../volumes/rig.ts";
import { nextHost } from "./support/trial.ts";
import type { Trial } from "./support/trial.ts";

/** Live migrations and faults, for a machine whose {@link Trial.writer} is connected. */

/** "switching" = the guest is paused, and the target has not confirmed. "sent" = it has, and the commit is due. */
export const PHASES = ["preparing", "copying", "switching", "sent"] as const;
export const FAULTS = ["cancel", "cut the link", "power off the target", "power off the source"] as const;

type Phase = (typeof PHASES)[number];
type Fault = (typeof FAULTS)[number];

const BLOCK_KIB = 64;
/** The guest's file system has 256 MiB. */
const BLOCKS_MAX = 2_500;
const SLOW_MIB_PER_S = 5;
/** The network that migrations use. The cluster has another. */
const MIGRATION_NETWORK = "net0";

/** Appends numbered, synced blocks without end, so that a qcow2 image grows during every migration. */
const GROW = `(n=0; while [ $n -lt ${BLOCKS_MAX} ] && [ ! -e /run/enough ]; do n=$((n + 1))
  printf '%${BLOCK_KIB * 1024 - 1}d\\n' $n >> /data/blocks && sync /data/blocks && echo $n > /run/blocks; sleep 1
done; touch /run/grown) < /dev/null > /dev/null 2>&1 &`;
const READ_BLOCKS = `touch /run/enough; until [ -e /run/grown ]; do sleep 0.1; done; echo 3 > /proc/sys/vm/drop_caches
  echo $(cat /run/blocks) $(tr -d ' ' < /data/blocks | awk '$0 == n + 1 { n++ } END { print n + 0 }')`;

/** Moves the guest around the hosts while it writes. @returns a summary */
export async function migrateUnderLoad(trial: Trial, count: number): Promise<string> {
  const { vm, writer, copies, site } = trial;
  const isFile = vm.source.startsWith("/");
  const fileBytes = async (): Promise<number> =>
    isFile ? Number(await sh(site.lab.host(site.witness), `stat --format=%s ${vm.source}`)) : 0;
  const [standstills, durations, sizes] = [[] as number[], [] as number[], [await fileBytes()]];
  await vm.guest.run(GROW);
  for (let done = 0; done < count; done++) {
    const { beganAtWallMs, finishedAtWallMs } = await trial.migrate();
    copies.check();
    await writer.untilMore();
    standstills.push(copies.lastStandstillMs);
    durations.push(finishedAtWallMs! - beganAtWallMs);
    sizes.push(await fileBytes());
  }
  await writer.verify();
  const [synced, found] = (await vm.guest.run(READ_BLOCKS)).split(" ").map(Number);
  checkSafety("lost write", () => assert.equal(found, synced, "blocks on the guest's disk"));
  assert.ok(synced! > 0);
  const growths = sizes.filter((size, at) => size > (sizes[at - 1] ?? Infinity)).length;
  assert.ok(!isFile || growths > 0, "the image did not grow");
  return (
    `${count} migrations, ${writer.acknowledged} lines on one connection, ${synced} blocks` +
    `${isFile ? `, the image grew in ${growths}` : ""}; ` +
    `standstill ${spread(standstills)}, duration ${spread(durations)}`
  );
}

function spread(valuesMs: readonly number[]): string {
  const sorted = valuesMs.map(Math.round).sort((a, b) => a - b);
  return `${sorted[sorted.length >> 1]} ms (${sorted[0]} to ${sorted.at(-1)})`;
}

/** Holds a migration in a phase, lets the fault happen, and checks what follows. @returns a summary */
export async function faultInPhase(trial: Trial, phase: Phase, fault: Fault): Promise<string> {
  const { site, vm, writer, copies } = trial;
  const source = await trial.owner();
  const target = nextHost(source);
  const bootId = await vm.guest.bootId();
  const victim = { "power off the source": source, "power off the target": target }[fault as string];
  // Otherwise the migration would continue on the other network.
  if (fault === "cut the link") await site.muster("cluster", "set", "MigrationNetwork=Network 1");
  const { finished, release } = await reach(trial, phase, source, target);
  if (victim !== undefined) {
    // This takes effect within the millisecond; a power-off takes longer than a commit.
    for (const processId of site.lab.host(victim).processes()) sendSignal(processId, "SIGSTOP");
    await site.lab.powerOff(victim);
  } else if (fault === "cut the link") await site.lab.cut(source, { from: target, network: MIGRATION_NETWORK });
  else await site.send("POST", `/groups/${vm.name}/cancel`, {}).catch((error) => assert.equal(phase, "sent", error));
  if (victim !== target) release();

  const { status, result } = await finished();
  const owner = await trial.owner(victim);
  await vm.guest.untilReady();
  copies.check();
  const hasSurvived = (await vm.guest.bootId()) === bootId;
  await writer.verify();
  await (hasSurvived ? writer.untilMore() : writer.start());
  if (phase !== "sent") assert.equal(status, fault === "cancel" ? "cancelled" : "failed", result);
  if (phase !== "sent" && victim !== source) assert.equal(owner, source, result);
  if (victim === undefined || (victim === target && phase !== "sent")) assert.ok(hasSurvived, result);

  await site.lab.heal();
  if (victim !== undefined) await site.powerOn(victim);
  await untilActive(site.lab.host(owner));
  await trial.set({ MigrationBandwidth: 0 });
  if (phase === "switching" && hasSurvived) await pauseBeforeSwitch(trial, owner, false);
  return `${status}; the guest ${hasSurvived ? "kept running" : "booted"} on ${owner}. ${result}`;
}

async function reach(trial: Trial, phase: Phase, source: string, target: string) {
  const { site, copies } = trial;
  if (phase === "copying") await trial.set({ MigrationBandwidth: SLOW_MIB_PER_S });
  if (phase === "switching") await pauseBeforeSwitch(trial, source, true);
  const qemuOfTarget = (): number | null => site.lab.host(target).processId(`-uuid ${trial.vm.uuid}`);
  let held: number | null = null;
  const hold = async (): Promise<void> => {
    await until(`${QEMU_PROGRAM} runs on ${target}`, () => (held = qemuOfTarget()) !== null, { everyMs: 1 });
    sendSignal(held!, "SIGSTOP");
  };
  const holding = phase === "preparing" ? hold() : null;
  const finished = await trial.beginMove(target);
  if (phase === "preparing") {
    await holding;
    assert.match((await trial.role()).reason.text, /prepares/);
  } else if (phase === "copying")
    await trial.untilRole("is being copied", ({ reason }) => /[1-9]\d? %/.test(reason.text));
  else await copies.event(source, "MIGRATION", phase === "sent" ? "completed" : "pre-switchover");
  if (phase === "switching") {
    await hold();
    await copies.execute(source, "migrate-continue", { state: "pre-switchover" });
  }
  return { finished, release: (): void => void (held !== null && sendSignal(held, "SIGCONT")) };
}

function pauseBeforeSwitch({ copies }: Trial, host: string, state: boolean): Promise<unknown> {
  const capabilities = [{ capability: "pause-before-switchover", state }];
  return copies.execute(host, "migrate-set-capabilities", { capabilities });
}

/**
 * Freezes the owner. After the failover only its QEMU and its Ceph client wake up, so nothing but the storage fence
 * keeps the guest from writing. The guest must write by itself (`lines=`).
 *
 * @param losesWatch on RBD: the freeze is so long that Ceph no longer lists the client
 */
export async function frozenOwner(trial: Trial, losesWatch: boolean): Promise<string> {
  const { site, vm, copies, writer } = trial;
  const { lab } = site;
  const image = vm.source.startsWith("rbd:") ? vm.source.slice("rbd:".length) : null;
  const frozen = lab.host(await trial.owner());
  const bootId = await vm.guest.bootId();
  if (losesWatch) {
    frozen.kill(`-uuid ${vm.uuid}`, "SIGSTOP");
    const isGone = async (): Promise<boolean> => (await sh(lab.client, `rbd status ${image}`)).includes("none");
    await until("the watch has expired", isGone, { everyMs: 1_000 });
  }
  await lab.pause(frozen.name);
  copies.frozen(frozen.name);
  const owner = await trial.owner(frozen.name);
  await trial.untilRebooted(bootId);
  await writer.verify();
  await trial.stop("shutDown");
  const read = image === null ? `cat ${vm.source}` : `rbd export --no-progress ${image} -`;
  const digest = (): Promise<string> => sh(lab.host(owner), `${read} | md5sum`);
  const before = await digest();

  const refused = copies.event(frozen.name, "BLOCK_IO_ERROR");
  frozen.kill(new RegExp(`-uuid ${vm.uuid}|^ceph-fuse`), "SIGCONT");
  const outcome = await refused.then(() => null, String);
  await lab.resume(frozen.name);
  await until("the former copy has exited", () => copies.hosts.length === 0);
  const after = await digest();
  checkSafety("two owners", () => assert.equal(after, before, `${frozen.name} has written after it woke up`));
  assert.equal(outcome, null);
  // After a long freeze the service exits, and these hosts have no systemd to start it again.
  const hasReturned = async (): Promise<boolean> => {
    if ((await site.cluster.view(frozen.name)) === null) await site.cluster.try(frozen.name, "node", "start");
    return (await site.cluster.view(owner))?.nodesUp === lab.hosts.length;
  };
  await until(`${frozen.name} has returned`, hasReturned, { everyMs: 500 });
  await untilActive(lab.host(owner));
  return `the guest booted on ${owner}; the write of the copy on ${frozen.name} was refused`;
}
