import assert from "node:assert/strict";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import type { DiskView } from "../../../src/model/storage/disks.ts";
import type { ClusterView, GroupView } from "../../../src/model/views.ts";
import { LabCluster } from "../../lab/support/cluster.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ASK_MS, ask, sh, until } from "../../storage/rounds/commands.ts";
import { checkSafety } from "../../support/safety.ts";
import { PROFILE } from "../site.ts";
import { report } from "./pool-site.ts";

/**
 * `disk adopt` and `disk detach` with real DRBD on partitions. The old cluster is an administrator with drbdadm.
 * The service or the link fails in each phase.
 */

const MIB = 1024 ** 2;
const FILE = "/etc/drbd.d/r0.res";
const DISK = "/dev/ubdb1";

function configuration({ hosts }: Lab, more = ""): string {
  const sections = hosts.map(({ name, addresses }) => `on ${name} { address ${addresses[0]!.ipv4}:7789; }`);
  return `resource r0 { device /dev/drbd1; disk ${DISK}; meta-disk internal; ${sections.join(" ")}
    net { cram-hmac-alg sha1; shared-secret old; after-sb-0pri discard-zero-changes; connect-int 2; ${more} } }\n`;
}

const write = (host: LabHost, input: string) => sh(host, `cat > ${FILE}`, { input });
const statusOn = (host: LabHost) => sh(host, "cat /proc/drbd");

function untilStatus(host: LabHost, pattern: RegExp): Promise<unknown> {
  let seen = "";
  const matches = async (): Promise<boolean> => pattern.test((seen = await statusOn(host)));
  return until(() => `DRBD on ${host.name} is ${pattern}: ${seen}`, matches, { everyMs: 500 });
}

class Story {
  readonly lab: Lab;
  readonly cluster: LabCluster;
  readonly n1: LabHost;
  readonly n2: LabHost;
  /** Each has a line in the file `ledger`, which was synced. */
  #writes = 0;

  constructor(lab: Lab) {
    this.lab = lab;
    this.cluster = new LabCluster(lab);
    [this.n1, this.n2] = [lab.host("n1"), lab.host("n2")];
  }

  async muster(line: string, refusal?: RegExp): Promise<string> {
    const { code, stdout, stderr } = await this.cluster.try("n2", ...line.split(" "));
    report(`muster ${line}\n${stdout}${stderr}`);
    assert.equal(code === 0, refusal === undefined);
    if (refusal !== undefined) assert.match(stderr.replaceAll(/\s+/g, " "), refusal);
    return stdout;
  }

  /** Checks all earlier writes, and adds one. */
  async writeOn(host: LabHost, directory: string): Promise<void> {
    const lines = await sh(host, `cd ${directory}; touch ledger; wc -l < ledger; echo line >> ledger; sync -f .`);
    checkSafety("lost write", () => assert.equal(Number.parseInt(lines), this.#writes++));
  }

  async writePlain(host: LabHost, device = "/dev/drbd1", resource = "r0"): Promise<void> {
    await sh(host, `drbdadm primary ${resource}; mount ${device} /mnt`);
    await this.writeOn(host, "/mnt");
    await sh(host, `umount /mnt; drbdadm secondary ${resource}`);
  }

  async refusePromotion(host: LabHost): Promise<void> {
    const { code } = await host.run(["drbdadm", "primary", "r0"]);
    checkSafety("two owners", () => assert.notEqual(code, 0));
  }

  async untilCopies(states: string): Promise<void> {
    let seen = "";
    const holds = async (): Promise<boolean> => {
      const copies = (await ask<DiskView[]>(this.n2, "/v1/disks"))?.[0]?.copies ?? [];
      return (seen = copies.map(({ node, state }) => `${node} ${state}`).join(", ")) === states;
    };
    await until(() => `the copies are ${states}: ${seen}`, holds, { everyMs: ASK_MS });
  }

  async restartService(host: LabHost): Promise<void> {
    await sh(host, "pid=$(pgrep -of '[s]ervice run'); kill -9 $pid; tail --pid $pid -s 0.2 -f /dev/null");
    await this.cluster.try(host.name, "node", "start");
    const isBack = async (): Promise<boolean> => (await ask<ClusterView>(host, "/v1/cluster"))?.state === "Active";
    await until(`${host.name} is back`, isBack, { everyMs: ASK_MS });
  }
}

async function createOldPair(story: Story): Promise<void> {
  const { lab, n1, n2 } = story;
  for (const host of lab.hosts) await write(host, configuration(lab));
  const create = `echo , | sfdisk -q /dev/ubdb; [ -e ${DISK} ] || partx -a /dev/ubdb
    modprobe drbd; drbdadm create-md --force r0; drbdadm up r0`;
  await Promise.all(lab.hosts.map((host) => sh(host, create)));
  await sh(n1, "drbdadm wait-connect r0; drbdadm new-current-uuid --clear-bitmap r0/0; drbdadm primary r0");
  await sh(n1, "mkfs.ext4 -q /dev/drbd1; mount /dev/drbd1 /mnt; head -c 100M /dev/urandom > /mnt/old; sync -f /mnt");
  await sh(n2, "drbdadm down r0");
  await story.writeOn(n1, "/mnt");
}

async function refuseUnsafe(story: Story): Promise<void> {
  const { lab, n1, n2 } = story;
  const adopt = "disk adopt data --drbd r0";
  await story.muster("disk adopt data --drbd r1", /no node that is up has a copy of a DRBD resource r1/);
  await write(n2, configuration(lab, "allow-two-primaries;"));
  await story.muster(adopt, /allow-two-primaries/);
  await write(n2, `include "none*";\n${configuration(lab)}`);
  await story.muster(adopt, /has more than the resource r0/);
  await write(n2, configuration(lab));
  await story.muster(`${adopt} --dry-run`);
  await sh(n1, "drbdadm disconnect r0");
  await story.muster(`${adopt} --timeout 5s`, /its copies are not connected/);
  assert.doesNotMatch(await statusOn(n2), /cs:/);
  await sh(n1, "drbdadm connect r0");
}

/** The old cluster notices nothing of an adoption that is given up. */
async function adoptAndGiveUp(story: Story): Promise<void> {
  const { lab, n1, n2 } = story;
  await story.muster("disk adopt data --drbd r0");
  await story.muster("disk detach data");
  await untilStatus(n2, /cs:Connected ro:Secondary\/Primary ds:UpToDate\/UpToDate/);
  assert.equal(await sh(n2, `cat ${FILE}`), configuration(lab));
  await story.writeOn(n1, "/mnt");
}

async function takeOver(story: Story): Promise<void> {
  const { lab, n1, n2 } = story;
  await story.muster("disk adopt data --drbd r0");
  await story.muster("role create files --disk data:/srv/data --no-start -- sleep infinity");
  await story.muster("disk use-copy data --node n2", /both machines can write/);
  await story.restartService(n2);
  // Without a takeover, the old cluster may demote and promote its copy.
  await sh(n1, "umount /mnt; drbdadm secondary r0; sleep 3; drbdadm primary r0; mount /dev/drbd1 /mnt");
  await story.muster("role take-over files --timeout 5s", /has not handed disk 'data' over/);
  // A copy that is only cut off could be promoted at any time, so the role must wait.
  await lab.cut("n1");
  await untilStatus(n2, /cs:WFConnection/);
  await story.writeOn(n1, "/mnt");
  await sh(n1, "umount /mnt; drbdadm secondary r0");
  await story.muster("role take-over files --timeout 10s", /has not handed disk 'data' over/);
  await story.muster("role start files --no-wait");
  await story.restartService(n2);
  assert.match(await story.muster("why files"), /must be Secondary on n1/);
  await story.writePlain(n1);
  await lab.heal();
  const isOnline = async (): Promise<boolean> => (await ask<GroupView>(n2, "/v1/groups/files"))?.state === "Online";
  await until("the role is online", isOnline, { everyMs: ASK_MS });
  await story.writeOn(n2, "/srv/data");
  await story.untilCopies("n2 Complete, n1 Outside");
  await story.muster("role stop files");
  await story.refusePromotion(n1);
  await sh(n1, "drbdadm down r0; drbdadm up r0");
  await story.refusePromotion(n1);
  await story.restartService(n2);
  await story.muster("role start files");
  await story.writeOn(n2, "/srv/data");
}

async function joinOldHost(story: Story): Promise<void> {
  const { n1, n2 } = story;
  await story.cluster.join("n2", "n1", "--node", "first");
  await story.untilCopies("n2 Complete, first Complete");
  const receivedKib = Number(/ nr:(\d+)/.exec(await statusOn(n1))![1]);
  assert.ok(receivedKib < 40 * 1024, `${receivedKib} KiB were copied`);
  await story.muster("role move files --to first");
  await story.writeOn(n1, "/srv/data");
  const tunnelled = async (): Promise<number> =>
    Number(await sh(n2, "wg show all transfer | awk '{ s += $3 } END { print s }'"));
  const before = await tunnelled();
  await sh(n1, "head -c 5M /dev/urandom > /srv/data/new; sync -f /srv/data");
  assert.ok((await tunnelled()) - before > 5 * MIB, "the replication does not use the tunnel");
}

async function checkPlain(story: Story, resource: string, device: string): Promise<void> {
  for (const host of story.lab.hosts) {
    await untilStatus(host, /cs:Connected ro:Secondary\/Secondary ds:UpToDate\/UpToDate/);
    const traces = "drbdsetup show; cat /etc/drbd.d/* /sys/module/drbd/parameters/usermode_helper; ls /etc/drbd.d";
    assert.doesNotMatch(await sh(host, traces), /muster|adopted/i);
    await story.writePlain(host, device, resource);
  }
}

async function giveBack(story: Story): Promise<void> {
  const { lab, n1, n2 } = story;
  await story.muster("disk detach data", /belongs to role 'files'/);
  await story.muster("role delete files --force");
  await story.muster("disk detach data --dry-run");
  // The last writer is released last, so the first attempt stops halfway.
  await sh(n1, "mount --bind -o ro /etc/drbd.d /etc/drbd.d");
  await story.muster("disk detach data", /To continue: muster disk detach data/);
  await story.refusePromotion(n2);
  await story.restartService(n2);
  await sh(n1, "umount /etc/drbd.d");
  await story.muster("disk detach data");
  await checkPlain(story, "r0", "/dev/drbd1");
  assert.equal(await sh(n1, `cat ${FILE}`), configuration(lab));
}

/** Both machines are nodes, and a copy moves to another device, so the old file no longer fits. */
async function adoptAmongNodes(story: Story): Promise<void> {
  const { n2 } = story;
  await sh(n2, "drbdadm primary r0");
  await story.muster("disk adopt again --drbd r0");
  await sh(n2, "drbdadm secondary r0");
  await story.muster("role create files --disk again:/srv/data -- sleep infinity");
  await story.untilCopies("first Complete, n2 Complete");
  await story.muster("disk replace again --copy n2:/dev/ubdc");
  await untilStatus(n2, /cs:Connected .*ds:UpToDate\/UpToDate/);
  await story.untilCopies("first Complete, n2 Complete");
  await story.muster("role delete files --force");
  await story.muster("disk detach again");
  await checkPlain(story, "r0", "/dev/drbd0");
}

const disks = [256 * MIB, 256 * MIB];
const kernel = { storage: "drbd", disks, needsGate: true, packages: ["fdisk"], progress: report } as const;
await withLab({ hosts: ["n1", "n2"], kernel, logs: ["/var/lib/muster/nodes/*/service.log"] }, async (lab) => {
  const story = new Story(lab);
  await Promise.all([createOldPair(story), story.muster(`cluster create lab --profile ${PROFILE}`)]);
  await story.muster("cluster set QuarantineThreshold=0");
  for (const step of [refuseUnsafe, adoptAndGiveUp, takeOver, joinOldHost, giveBack, adoptAmongNodes]) {
    report(step.name);
    await step(story);
  }
});
