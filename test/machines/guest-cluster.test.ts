import assert from "node:assert/strict";
import { test } from "node:test";
import { formCluster } from "../../src/cli/lab-cluster.ts";
import type { IscsiTargetView } from "../../src/model/iscsi.ts";
import type { MachineView } from "../../src/model/machine-requests.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { sh, until } from "../storage/rounds/commands.ts";
import { PROFILE } from "../storage/rounds/database.ts";
import { checkSafety } from "../support/safety.ts";
import { GuestClient } from "./support/guest-client.ts";
import { GUEST_MEMORY, guestArguments, testGuest } from "./support/guest.ts";

/**
 * Two guests, one on each of two hosts with their own kernel, fight for a disk of Muster's iSCSI target with persistent
 * reservations. Each host reaches its guests over a bridge that leads nowhere else.
 */

const ROUNDS = 10;
const MACHINES = ["a", "b"] as const;
const PATIENCE = ["--timeout", "5m"];
const ANSWER_MS = 20_000;
/** The exit code of sg3_utils for a reservation conflict. */
const CONFLICT = "24";

type Name = (typeof MACHINES)[number];
const addressOf = (name: Name): string => `10.79.0.${100 + MACHINES.indexOf(name)}`;
const persist = (words: string): string =>
  `sg_turs /dev/sda; sg_persist -n --out ${words} /dev/sda >/dev/null 2>&1; echo $?`;
const reserve = (name: Name): string => persist(`--reserve --param-rk=${name} --prout-type=1`);
const write = (text: string): string =>
  `echo ${text} | dd of=/dev/sda bs=512 conv=sync oflag=direct >/dev/null 2>&1 && echo written || echo refused`;
const READ = "dd if=/dev/sda bs=512 count=1 iflag=direct 2>/dev/null | head -1";

async function setUp(cluster: LabCluster): Promise<void> {
  const { lab } = cluster;
  const { kernel, initrd } = await testGuest();
  const muster = (line: string, ...more: string[]): Promise<string> =>
    cluster.muster("n1", ...line.split(" "), ...more);
  for (const host of lab.hosts)
    await sh(host, "modprobe -a tun bridge; ip link add br0 up type bridge; ip address add 10.79.0.1/24 dev br0");
  await formCluster(lab, PROFILE);
  const address = lab.hosts[0]!.addresses[0]!.ipv4.replace(/\d+$/, "62");
  await muster("disk create data --copy n1:/dev/ubdb --copy n2:/dev/ubdb", ...PATIENCE);
  await muster(`role create san --template iscsi-target --disk data --address ${address}`, ...PATIENCE);
  await muster("iscsi target add guests");
  await muster("iscsi disk add quorum --target guests --size 16M");
  for (const [at, name] of MACHINES.entries()) {
    const boot = ["--kernel", kernel, "--initrd", initrd, "--append", guestArguments(`addr=${addressOf(name)}/24`)];
    await muster(`vm create ${name} --memory ${GUEST_MEMORY}M --bridge br0 --no-start`, ...boot);
    await muster(`vm set ${name} --add-shared-disk quorum`);
    await muster(`role start ${name} --on n${at + 1}`, ...PATIENCE);
  }
}

async function guestOf(cluster: LabCluster, name: Name): Promise<(script: string) => Promise<string>> {
  const { ownerNode } = await cluster.api("n1").get<MachineView>(`/v1/machines/${name}`);
  const guest = new GuestClient(cluster.host(ownerNode!), addressOf(name));
  await until(
    `${name} has its disk`,
    async () => (await guest.attempt("ls /dev/sda", ANSWER_MS)) === "/dev/sda",
    1_000,
  );
  return async (script) => (await guest.run(script)).split("\n").at(-1)!;
}

test("two guests fight for a shared disk, and exactly one wins", { timeout: 1_800_000 }, async (t) => {
  const kernel = { storage: "drbd", disks: [96 * 1_048_576], needsGate: true } as const;
  await testGuest();
  await withLab({ hosts: ["n1", "n2"], kernel, logs: ["/var/lib/muster/nodes/*/*.log"] }, async (lab) => {
    const cluster = new LabCluster(lab);
    await setUp(cluster);
    const guests = { a: await guestOf(cluster, "a"), b: await guestOf(cluster, "b") };
    const both = (script: (name: Name) => string) => Promise.all(MACHINES.map((name) => guests[name](script(name))));
    assert.deepEqual(await both((name) => persist(`--register --param-sark=${name}`)), ["0", "0"]);
    const winners: Name[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const codes = await both(reserve);
      checkSafety("two owners", () => assert.notDeepEqual(codes, ["0", "0"]));
      assert.deepEqual(codes.toSorted(), ["0", CONFLICT]);
      const [winner, loser] = codes[0] === "0" ? MACHINES : MACHINES.toReversed();
      assert.equal(await guests[winner!](write(`${winner}${round}`)), "written");
      const [attempt, content] = [await guests[loser!](write("loser")), await guests[loser!](READ)];
      checkSafety("two owners", () => assert.deepEqual([attempt, content], ["refused", `${winner}${round}`]));
      assert.equal(await guests[winner!](persist(`--release --param-rk=${winner} --prout-type=1`)), "0");
      winners.push(winner!);
    }
    t.diagnostic(`winners: ${winners.join(" ")}`);

    // One guest fences the other, as a guest cluster does.
    assert.equal(await guests.a(reserve("a")), "0");
    assert.equal(await guests.b(persist("--preempt-abort --param-rk=b --param-sark=a --prout-type=1")), "0");
    const fenced = await guests.a(`sg_turs /dev/sda; ${write("fenced")}`);
    checkSafety("two owners", () => assert.equal(fenced, "refused"));
    assert.equal(await guests.b(write("survivor")), "written");

    const { message } = await cluster.refused("n1", "role", "move", "b", "--to", "n1", "--migration", "live");
    assert.match(message, /reservation/);
    await cluster.muster("n1", "role", "move", "b", "--to", "n1", "--migration", "restart", ...PATIENCE);
    const moved = await guestOf(cluster, "b");
    assert.equal(await moved(`sg_turs /dev/sda; ${READ}`), "survivor");
    t.diagnostic(`a write of the holder after its restart: ${await moved(write("restarted"))}`);

    await cluster.muster("n1", "vm", "stop", "a", "--turn-off");
    await cluster.muster("n1", "vm", "delete", "a");
    const [target] = await cluster.api("n1").get<IscsiTargetView[]>("/v1/iscsi-targets");
    assert.equal(target!.initiators.length, 1);
  });
});
