import assert from "node:assert/strict";
import { test } from "node:test";
import { MONITOR } from "../lab/support/faults.ts";
import { ContainerSite } from "./support.ts";

/** It keeps data in a new directory, beside its code, and in the root directory. The image declares none of them. */
const PROGRAM = "exec sleep 100000";
const FILES = ["/var/lib/shop/rows", "/app/shop.db", "/root.db"];
const LOGS = ["/var/lib/shop/rows", `/tmp/kafka-logs/t-0/${"0".repeat(20)}.log`];
const code = (version: number): string => `mkdir app; echo ${version} > app/code; echo > app/only-${version}`;

class Writer {
  readonly #lab: ContainerSite;
  readonly #role: string;
  #rows: string[] = [];

  constructor(lab: ContainerSite, role: string) {
    this.#lab = lab;
    this.#role = role;
  }

  run(script: string): Promise<string> {
    return this.#lab.sh("n3", `muster role shell ${this.#role} 2>&1 || :`, script);
  }

  /** Reads all that was written so far, and adds a row to each file. */
  async checkAndWrite(row: string): Promise<void> {
    const read = `for file in ${FILES.join(" ")}; do echo $(cat $file) $(stat -c %u $file); done`;
    if (this.#rows.length > 0)
      assert.equal(await this.run(read), FILES.map(() => `${this.#rows.join(" ")} 1234`).join("\n"), row);
    const write = `for file in ${FILES.join(" ")}; do echo ${row} >> $file; chown 1234 $file; done`;
    assert.equal(await this.run(`mkdir -p /var/lib/shop; ${write}; sync`), "");
    this.#rows.push(row);
  }
}

async function plannedStops(lab: ContainerSite, role: string, options: string, images: readonly string[]) {
  const writer = new Writer(lab, role);
  await lab.muster(`role create ${role} --image ${images[0]} ${options} --preferred-owners n1,n2`);
  await writer.checkAndWrite("created");
  await lab.muster(`role move ${role} --to n2`);
  await writer.checkAndWrite("moved");
  await lab.muster(`role set-image ${role} ${images[1]}`);
  await lab.muster(`role restart ${role}`);
  await writer.checkAndWrite("updated");
  assert.equal(await writer.run("cat /app/code; ls /app"), "2\ncode\nonly-2\nshop.db");
  await lab.muster("node drain n2");
  await writer.checkAndWrite("drained");
  await lab.muster("node resume n2");
  return writer;
}

test("what a container writes outside its volumes follows it", (context) =>
  ContainerSite.with(context, ["data", "later"], async (lab) => {
    const { cluster } = lab.site;
    const images = [await lab.publish("app:1", PROGRAM, [], code(1)), await lab.publish("app:2", PROGRAM, [], code(2))];
    const copiesOn = (node: string) =>
      lab.sh(node, `find ${cluster.host(node).stateDirectory}/container-data -type f -name rows 2> /dev/null | wc -l`);

    await lab.step("an image that declares a volume needs a disk", async () => {
      const image = await lab.publish("db:1", PROGRAM, ["VOLUME /rows"]);
      assert.match(await lab.output(`role create db --image ${image}`), /\/rows.*--size/s);
      assert.doesNotMatch(await lab.output("role list"), /db/);
    });

    await lab.step("in a role that has no disk all the same, each file of that volume counts", async () => {
      await lab.muster(`role create db --image ${lab.registry}/db:1 DisposablePaths=/rows`);
      await lab.muster("resource set 'db container' DisposablePaths=");
      await lab.sh("n1", "muster role shell db", "mkdir -p /rows; echo 1 > /rows/small");
      await lab.muster("role restart db");
      assert.equal(await lab.sh("n1", "muster role shell db", "cat /rows/small || :"), "1");
      await lab.muster("role delete db --force");
    });

    await lab.step("with a disk, also through a crash after the first stop", async () => {
      const writer = await plannedStops(lab, "kept", "--disk data", images);
      await cluster.lab.kill("n1", MONITOR);
      const read = () => writer.run("cat /var/lib/shop/rows /app/shop.db | grep -c drained");
      await lab.until("it has restarted with its rows", async () => (await read()) === "2");
      await lab.muster("role delete kept --force");
    });

    await lab.step("without a disk, and no node keeps an older copy", async () => {
      const writer = await plannedStops(lab, "bare", "", images);
      await lab.until("n2 has no copy", async () => (await copiesOn("n2")) === "0");

      await lab.muster("role move bare --to n2");
      await lab.muster("role stop bare");
      assert.match(await lab.output("node remove n2 --force --dry-run"), /Only n2 has .*role start bare/s);
      await cluster.lab.cut("n2");
      await cluster.untilUp("n1", 2);
      await lab.muster("role start bare --no-wait");
      await lab.until("it says why it waits", async () => /data.* n2/.test(await lab.output("why bare")));
      await cluster.lab.heal();
      await cluster.untilOnline("n1", "bare");
      await writer.checkAndWrite("awaited");

      const leaving = (await cluster.group("n1", "bare")).ownerNode!;
      await lab.sh(leaving, "systemctl stop muster");
      await cluster.untilOnline("n3", "bare", { notOn: leaving });
      await writer.checkAndWrite("shut-down");
      await lab.sh(leaving, "systemctl start muster");
      await cluster.untilUp("n1", 3);

      await lab.muster("role keep bare /var/lib/shop --disk later");
      await lab.muster("role restart bare");
      await writer.checkAndWrite("kept");
      assert.equal(await writer.run("grep -c -E ' /(app|var/lib/shop) .*idmapped' /proc/self/mountinfo"), "2");
    });
  }));

test("saved data stay with a role that is renamed, applied or restored", (context) =>
  ContainerSite.with(context, ["data", "spare"], async (lab) => {
    const image = await lab.publish("app:1", PROGRAM);
    const run = (role: string, script: string) => lab.sh("n1", `muster role shell ${role} 2>&1 || :`, script);
    const add = (role: string, row: string) =>
      run(role, `mkdir -p /tmp/kafka-logs/t-0 /var/lib/shop; echo ${row} | tee -a ${LOGS.join(" ")}; sync`);
    const expect = async (role: string, rows: string) =>
      assert.equal(await run(role, `for file in ${LOGS.join(" ")}; do echo $(cat $file); done`), `${rows}\n${rows}`);

    for (const [role, options] of Object.entries({ bare: "", kept: "--disk data" }))
      await context.test(`${role}: a new name, and its exported files`, async () => {
        await lab.muster(`role create first-${role} --image ${image} ${options} --preferred-owners n1,n2`);
        await add(`first-${role}`, "a");
        await lab.muster(`role stop first-${role}`);
        await lab.muster(`role rename first-${role} ${role}`);
        await lab.muster(`role start ${role}`);
        await expect(role, "a");
        await add(role, "b");
        for (const form of ["", "--stored"]) {
          const file = await lab.muster(`cluster export ${form}`);
          await lab.sh("n1", "muster cluster apply - --force", file);
          await lab.muster(`role move ${role} --to ${form === "" ? "n2" : "n1"}`);
          await expect(role, "a b");
        }
      });

    await context.test("a restore in place, and one of the deleted role", async () => {
      await lab.sh("n1", `muster backup target add nas ${lab.site.shared}/backups`);
      await lab.muster("backup job add nightly --target nas --roles kept");
      await lab.muster("backup run");
      await add("kept", "c");
      await lab.muster("backup restore kept --in-place");
      await expect("kept", "a b");
      await add("kept", "d");
      await lab.muster("role delete kept --force");
      // Its disk still has its directory.
      await lab.muster("backup restore kept --in-place");
      await lab.muster("role start kept");
      await expect("kept", "a b");
    });
  }));
