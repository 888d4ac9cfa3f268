import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import type { LabHost } from "../../src/lab/lab.ts";
import type { VmView } from "../../src/model/vms/requests.ts";
import { initiatorOf } from "../../src/model/vms/spec.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { sh, until } from "../storage/rounds/commands.ts";
import { checkSafety } from "../support/safety.ts";
import { GuestClient } from "./support/guest-client.ts";
import { GUEST_MEMORY, guestArguments, testGuest } from "./support/guest.ts";

/**
 * Two guests fight with persistent reservations for a disk of Muster's iSCSI Target Server. The server needs a host
 * with its own kernel. Where that host is emulated, no cluster starts on it, so the server runs by itself, and the
 * machines run in a cluster of one node on the lab's client.
 */

const ROUNDS = 10;
const VMS = ["a", "b"] as const;
const ANSWER_MS = 5_000;
/** The exit code of sg3_utils for a reservation conflict. */
const CONFLICT = "24";

type Name = (typeof VMS)[number];
const addressOf = (name: Name): string => `10.79.0.${100 + VMS.indexOf(name)}`;
const persist = (text: string): string =>
  `sg_turs /dev/sda; sg_persist -n --out ${text} /dev/sda >/dev/null 2>&1; echo $?`;
const reserve = (name: Name): string => persist(`--reserve --param-rk=${name} --prout-type=1`);
const write = (text: string): string =>
  `echo ${text} | dd of=/dev/sda bs=512 conv=sync oflag=direct >/dev/null 2>&1 && echo written || echo refused`;
const READ = "dd if=/dev/sda bs=512 count=1 iflag=direct 2>/dev/null | head -1";

/** @returns the URL of the disk */
async function startTarget(host: LabHost, initiators: readonly string[]): Promise<string> {
  const entryPoints = [fileURLToPath(new URL("support/target-main.ts", import.meta.url))];
  const { outputFiles } = await build({ entryPoints, bundle: true, write: false, platform: "node", format: "esm" });
  await sh(host, "cat > /tmp/target.mjs", { input: outputFiles[0]!.text });
  const { ipv4 } = host.addresses[0]!;
  const server = host.spawn([process.execPath, "/tmp/target.mjs", ipv4, ...initiators], { stdio: "pipe" });
  let output = "";
  for (const stream of [server.stdout!, server.stderr!]) stream.on("data", (text) => (output += text));
  await until(
    "the target serves",
    () => (assert.equal(server.exitCode ?? server.signalCode, null, output), output.includes("serving")),
  );
  return `iscsi://${ipv4}/iqn.2026-01.lab.muster:guests/0`;
}

async function setUp(cluster: LabCluster): Promise<void> {
  const { client, hosts } = cluster.lab;
  const { kernel, initrd } = await testGuest();
  const vm = (...args: string[]): Promise<string> => cluster.muster(client.name, "vm", ...args);
  await sh(client, "ip link add br0 up type bridge; ip address add 10.79.0.1/24 dev br0");
  await cluster.muster(client.name, "cluster", "create", "lab", "--profile", "slow");
  for (const name of VMS) {
    const boot = ["--kernel", kernel, "--initrd", initrd, "--append", guestArguments(`addr=${addressOf(name)}/24`)];
    await vm("create", name, "--memory", `${GUEST_MEMORY}M`, "--bridge", "br0", "--no-start", ...boot);
  }
  const vms = await cluster.api(client.name).get<VmView[]>("/v1/machines");
  const url = await startTarget(
    hosts[0]!,
    vms.map(({ hardware }) => initiatorOf(hardware!.uuid)),
  );
  for (const name of VMS) await vm("set", name, "--add-shared-disk", url);
  await vm("start", ...VMS);
}

async function guestOf({ lab }: LabCluster, name: Name): Promise<(script: string) => Promise<string>> {
  const guest = new GuestClient(lab.client, addressOf(name));
  await until(`${name} has its disk`, async () => (await guest.attempt("ls /dev/sda", ANSWER_MS)) === "/dev/sda", {
    everyMs: 1_000,
  });
  return async (script) => (await guest.run(script)).split("\n").at(-1)!;
}

test("two guests fight for a shared disk, and exactly one wins", { timeout: 1_800_000 }, async (t) => {
  await testGuest();
  await withLab(
    { hosts: 1, kernel: { disks: [96 * 1_048_576] }, logs: ["/var/lib/muster/nodes/*/*.log"] },
    async (lab) => {
      const cluster = new LabCluster(lab);
      await setUp(cluster);
      const guests = { a: await guestOf(cluster, "a"), b: await guestOf(cluster, "b") };
      const both = (script: (name: Name) => string) => Promise.all(VMS.map((name) => guests[name](script(name))));
      assert.deepEqual(await both((name) => persist(`--register --param-sark=${name}`)), ["0", "0"]);
      const winners: Name[] = [];
      for (let round = 0; round < ROUNDS; round++) {
        const codes = await both(reserve);
        checkSafety("two owners", () => assert.notDeepEqual(codes, ["0", "0"]));
        assert.deepEqual(codes.toSorted(), ["0", CONFLICT]);
        const [winner, loser] = codes[0] === "0" ? VMS : VMS.toReversed();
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

      // A restart does not lift the fence.
      await cluster.muster(lab.client.name, "vm", "stop", "a", "--turn-off");
      await cluster.muster(lab.client.name, "vm", "start", "a");
      const restarted = await guestOf(cluster, "a");
      const after = [await restarted(`sg_turs /dev/sda; ${write("restarted")}`), await restarted(READ)];
      checkSafety("two owners", () => assert.deepEqual(after, ["refused", "survivor"]));
    },
  );
});
