import assert from "node:assert/strict";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { Site } from "../lab/support/site.ts";
import { sh } from "../support/sh.ts";
import { Backups } from "./support/backups.ts";

/** Ransomware against a target on `rclone serve restic --append-only`. */

const PLACE = "/var/lib/files";
const [USER, SECRET] = ["office", "hunter22/@:%"];

/** A cluster of one node with an empty disk, and a server on the lab's client. @param kept outlasts the lab */
function withCluster(kept: string, body: (backups: Backups, snapshots: () => string[]) => Promise<void>) {
  return Site.with(1, async (site) => {
    const { cluster, shared } = site;
    const [served, address] = [`${shared}/served`, cluster.lab.client.addresses[0]!.ipv4];
    mkdirSync(served);
    cpSync(kept, served, { recursive: true });
    const options = ["--append-only", `--addr=${address}:8000`, `--user=${USER}`, `--pass=${SECRET}`];
    cluster.lab.client.spawn(["rclone", "serve", "restic", ...options, served], { stdio: "ignore" });
    await sh(cluster.lab.client, "until ss -ltn | grep -q :8000; do sleep 0.2; done");
    writeFileSync(`${shared}/password`, "open sesame\n");
    writeFileSync(`${shared}/rest.env`, `RESTIC_REST_USERNAME=${USER}\nRESTIC_REST_PASSWORD=${SECRET}\n`);
    const target = {
      repository: `rest:http://${address}:8000/office`,
      options: ["--password-file", `${shared}/password`, "--environment-file", `${shared}/rest.env`],
      close: async () => undefined,
    };
    const backups = new Backups(cluster, target, "n1");
    await site.disk("data").attach(cluster.host("n1"));
    await backups.muster(`disk add data ${site.disk("data").id}`);
    await body(backups, () => readdirSync(`${served}/office/snapshots`));
    cpSync(served, kept, { recursive: true });
  });
}

test("root on a node cannot delete the backups, and a new cluster restores the earlier data", async (context) => {
  const kept = mkdtempSync(`${tmpdir()}/muster-append-only-`);
  context.after(() => rmSync(kept, { recursive: true }));
  let attack = "";
  await withCluster(kept, async (backups, snapshots) => {
    const [node, { repository, options }] = [backups.cluster.host("n1"), backups.target];
    await backups.muster(`role create files --disk data:${PLACE} -- /bin/sleep infinity`);
    await sh(node, `echo contracts > ${PLACE}/plan`);
    await backups.refused(
      `backup target add nas ${repository.replace("8000", "1")} ${options.join(" ")}`,
      /^(?!.*hunter22).*On n1/,
    );
    await backups.addTarget("--append-only --verify-days 0");
    await backups.muster("backup job add nightly --all --at none --keep-last 1");
    await backups.muster("backup run");
    await backups.untilCleanedUp();
    const [[id], before] = [await backups.idsOf("files"), snapshots()];
    await backups.refused(`backup delete ${id}`, /append-only/);
    attack = new Date().toISOString().replace(/\.\d+/, "");

    const withLogin = repository.replace("//", `//${USER}:${encodeURIComponent(SECRET)}@`);
    const restic = `restic --no-cache --repo '${withLogin}' --password-file ${options[1]}`;
    assert.match(await sh(node, `${restic} forget ${before.join(" ")} 2>&1 || true`, { limitMs: 300_000 }), /403/);
    await sh(node, `echo encrypted > ${PLACE}/plan`);
    await backups.muster("backup run");
    await backups.untilCleanedUp();
    assert.ok(before.every((one) => snapshots().includes(one)));
    assert.doesNotMatch(await backups.muster("backup status --json"), /hunter22/);
  });
  await withCluster(kept, async (backups) => {
    await backups.addTarget("--verify-days 0");
    await backups.muster(`backup restore --all --before ${attack}`);
    await backups.cluster.untilOnline("n1", "files");
    assert.equal(await sh(backups.cluster.host("n1"), `cat ${PLACE}/plan`), "contracts");
    assert.equal((await backups.status()).targets[0]!.appendOnly, true);
    assert.match(await backups.muster("backup target adopt nas"), /Adopted 4 backups/);
  });
});
