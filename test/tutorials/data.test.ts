import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { ContainerSite } from "../containers/support.ts";
import { checkSafety } from "../support/safety.ts";
import { blocksOf } from "./examples.ts";
import { GUIDES_WITH_DATA, OTHER_GUIDES } from "./guides-with-data.ts";
import type { GuideWithData } from "./guides-with-data.ts";
import { shellOf } from "./reader.ts";

/** The role of each guide, created by the guide's command and with no setting changed, keeps all that it has stored. */

function creationsOn(page: string): string[] {
  const lines = [...blocksOf(page, "console"), ...blocksOf(page, "sh")].flatMap((block) => block.split("\n"));
  return lines.flatMap(
    (line) => /^ *(?:\w*[#$] )?(?:sudo .* -- )?(muster (?:role|vm) create .*)/.exec(line)?.[1] ?? [],
  );
}

test("each page that creates a role is followed here, or names what covers its data", () => {
  const pages = globSync("docs/{how-to,tutorials}/*.md", { cwd: join(import.meta.dirname, "../..") });
  const creating = pages.filter((page) => creationsOn(page).length > 0).map((page) => basename(page, ".md"));
  const listed = [...GUIDES_WITH_DATA.map(({ page }) => page), ...Object.keys(OTHER_GUIDES)];
  assert.deepEqual(creating.sort(), listed.sort());
});

class Reader {
  readonly #lab: ContainerSite;
  readonly #written: string[] = [];
  /** The node on which commands are typed. */
  at = "n1";

  constructor(lab: ContainerSite) {
    this.#lab = lab;
  }

  async run(script: string, node = this.at): Promise<string> {
    const { code, stdout, stderr } = await shellOf(this.#lab.site.cluster.lab)(`set -e; ${script}`, node);
    assert.equal(code, 0, `${node}# ${script}\n${stdout}${stderr}`);
    return stdout;
  }

  async create({ page, role, spellings, nextSteps = ":" }: GuideWithData, image: string): Promise<void> {
    const respelled = creationsOn(`docs/how-to/${page}.md`).map((line) =>
      spellings.reduce((text, [onPage, inLab]) => text.replace(onPage, inLab), line),
    );
    const line = respelled.find((one) => one.startsWith(`muster role create ${role} `));
    assert.ok(line !== undefined, `${page} does not create '${role}'`);
    await this.run(`${line.replace("DISK", `${role}-disk`).replace("IMAGE", image)}\n${nextSteps}`);
  }

  async ownerOf(role: string): Promise<string> {
    const { cluster } = this.#lab.site;
    const isServing = async (): Promise<boolean> => (await cluster.group(this.at, role)).state.endsWith("Online");
    await cluster.until(`${role} serves`, isServing);
    return (await cluster.group(this.at, role)).ownerNode!;
  }

  /** Reads all that was stored so far, once each role answers. */
  async check(after: string): Promise<void> {
    for (const { role, read } of GUIDES_WITH_DATA) {
      let found = "";
      await this.#lab.until(`${role} answers after ${after}`, async () => {
        const { code, stdout } = await shellOf(this.#lab.site.cluster.lab)(read, await this.ownerOf(role));
        found = stdout;
        return code === 0;
      });
      checkSafety("lost write", () => assert.deepEqual(found.trim().split("\n"), this.#written, `${role}, ${after}`));
    }
  }

  /** @param isKept false = a restore is to take it back */
  async write(word: string, isKept = true): Promise<void> {
    for (const { role, write } of GUIDES_WITH_DATA)
      await this.run(`set -- ${word}; ${write}`, await this.ownerOf(role));
    if (isKept) this.#written.push(word);
  }
}

const DISKS = GUIDES_WITH_DATA.filter(({ spellings }) => spellings.join().includes("DISK")).map(
  ({ role }) => `${role}-disk`,
);

test("with no option set, data survive a move, a drain, a power-off and a restore", { timeout: 1_800_000 }, (context) =>
  ContainerSite.with(context, DISKS, async (lab) => {
    const { cluster, shared } = lab.site;
    const reader = new Reader(lab);
    const image = await lab.publish("web:1", "exec httpd -f -p 80 -h /data", ["VOLUME /data"]);
    for (const { name } of cluster.lab.hosts)
      await lab.sh(name, "mount -t tmpfs -o mode=755 srv /srv; mount --make-shared /srv");
    // The lab has turned the quarantine off, and its networks have no gateway that marks the one of the clients.
    await reader.run("muster cluster set QuarantineThreshold=3; muster network set 'Network 1' Role=both");
    for (const guide of GUIDES_WITH_DATA) await reader.create(guide, image);
    await reader.write("created");

    await lab.step("a move", async () => {
      for (const { role } of GUIDES_WITH_DATA) await reader.run(`muster role move ${role}`);
      await reader.check("a move");
      await reader.write("moved");
    });

    await lab.step("a drain of each node", async () => {
      for (const node of ["n1", "n2", "n3"]) await reader.run(`muster node drain ${node}; muster node resume ${node}`);
      await reader.check("the drains");
      await reader.write("drained");
    });

    await lab.step("the owner loses power", async () => {
      for (const { role } of GUIDES_WITH_DATA)
        if ((await reader.ownerOf(role)) !== "n2") await reader.run(`muster role move ${role} --to n2`);
      await reader.write("last");
      await cluster.lab.powerOff("n2");
      await cluster.untilUp("n1", 2);
      // These disks have no fence, so their guide asks for this.
      await reader.run("muster node declare-off n2");
      await reader.check("the power-off");
      await cluster.lab.powerOn("n2");
      await cluster.untilUp("n1", 3);
      await reader.write("recovered");
    });

    await lab.step("a restore", async () => {
      await reader.run(`muster backup target add nas ${join(shared, "office")}`);
      await reader.run("muster backup job add nightly --target nas --all");
      for (const { role } of GUIDES_WITH_DATA) await reader.run(`muster backup run --roles ${role}`);
      await reader.write("mistake", false);
      for (const { role } of GUIDES_WITH_DATA) await reader.run(`muster backup restore ${role} --in-place`);
      await reader.check("the restore");
    });
  }),
);
