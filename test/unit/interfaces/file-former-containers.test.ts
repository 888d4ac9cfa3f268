import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { describeResource, describeRole } from "../../../src/core/index.ts";
import { Repository } from "../../../src/drivers/backups/repository.ts";
import { withOpenSecrets } from "../../../src/model/cluster-backup.ts";
import type { RestorePlan } from "../../../src/model/cluster-backup.ts";
import { readContainer } from "../../../src/model/containers/settings.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { isSealed } from "../../../src/model/secrets.ts";
import { sealCommand } from "../../../src/service/admission/secret-values.ts";
import { backupOf } from "../../../src/service/backups/cluster-backup.ts";
import { pinnedImage } from "./container-rows.ts";
import { openFileSite } from "./file-site.ts";
import type { FileSite } from "./file-site.ts";
import { STORED } from "./simulated-backups.ts";

/** No interface creates a container of release 0.5.0, and what holds one comes back with a Container. */

const NAME = "app container";
const IMAGE = pinnedImage("1");
const LINE = 'podman run --init --volume "%DATA%"/www:/www %IMAGE% serve';
const DISK = "disk add data wwn:shared";

/** The role as release 0.5.0 has created it. */
async function withFormerRole(more: PropertyBag = {}): Promise<FileSite> {
  const site = await openFileSite();
  const { facade } = site;
  await site.run(DISK, "role create app --disk data --address 192.0.2.9/24");
  const values = { Image: IMAGE, CommandLine: LINE, CurrentDirectory: "/", DataDirectory: "/srv/data/container" };
  const creation = {
    verb: "resource.create",
    name: NAME,
    group: "app",
    type: "Generic Application",
    properties: { RestartThreshold: 7 },
    privateProperties: { ...values, Port: 80, StopTimeout: 10_000, Environment: ["TZ=UTC"], ...more },
    dependency: "[app address] and [data]",
    start: true,
  } as const;
  facade.commit(sealCommand(facade.state(), facade.secrets, creation));
  return site;
}

const shown = ({ facade }: FileSite, name = NAME) => describeResource(facade.state(), name);
const stateOf = ({ facade }: FileSite, role = "app") => describeRole(facade.state(), role).state;

function assertConverted(site: FileSite, name = NAME): void {
  const { type, properties, privateProperties, dependency } = shown(site, name);
  const { volumes, command, environment, hasNodeNetwork } = readContainer(privateProperties);
  assert.deepEqual(
    [type, privateProperties["Image"], properties["RestartThreshold"], command, environment.get("TZ"), hasNodeNetwork],
    ["Container", IMAGE, 7, ["serve"], "UTC", true],
  );
  assert.deepEqual(
    volumes.map(({ source, target }) => [source, target]),
    [["www", "/www"]],
  );
  assert.match(dependency, /\[\w+ network\]/);
}

async function storedExport(site: FileSite): Promise<string> {
  await site.run(`cluster export ${site.path} --stored`);
  return readFileSync(site.path, "utf8");
}

/** @param isOpen its secrets are decrypted, as for another cluster */
function backupText({ facade }: FileSite, isOpen = true): string {
  const backup = backupOf(facade.state());
  const whole = isOpen ? withOpenSecrets(backup, (text) => facade.secrets.read(text)) : backup;
  return JSON.stringify(whole);
}

function restore(site: FileSite, text: string): Promise<string> {
  return site.run(`cluster restore ${site.write("backup.json", text)}`);
}

test("no command makes a Generic Application a container", async () => {
  const site = await openFileSite();
  await site.run("role create plain -- sleep 100");
  const before = site.facade.durable();
  const former = `Image=${IMAGE} 'CommandLine=podman run %IMAGE%'`;
  for (const line of [
    `role create app --image ${IMAGE} 'CommandLine=podman run %IMAGE%'`,
    `role create app Image=${IMAGE} -- podman run %IMAGE%`,
    `resource create box --role plain --type 'generic application' ${former}`,
    `resource create box --role plain --type 'Generic Application' image=${IMAGE} --incomplete`,
    `resource set 'plain program' ${former}`,
    `resource set 'plain program' ${former} --dry-run`,
  ])
    await assert.rejects(site.run(line), /a container has none|no longer runs a container/, line);
  assert.equal(site.facade.durable(), before);
});

test("only the undo of a conversion replaces a Container by the former kind", async () => {
  const site = await openFileSite();
  await site.run(`role create app --image ${IMAGE}`, "role stop app");
  const privateProperties = { Image: IMAGE, CommandLine: LINE };
  const creation = { name: NAME, replaces: NAME, group: "app", type: "Generic Application", privateProperties };
  await assert.rejects(site.client.command({ verb: "resource.create", ...creation }), /no longer runs a container/);
});

for (const [form, exportOf] of [
  ["a cluster file", (site: FileSite) => site.exported()],
  ["a stored export", storedExport],
] as const) {
  test(`${form} with a former container is applied with a Container`, async () => {
    const old = await withFormerRole();
    const text = await exportOf(old);
    assert.deepEqual(await old.steps(text), [], "one that exists waits for role convert");
    const site = await openFileSite();
    await site.apply(text);
    assertConverted(site);
    assert.equal(stateOf(site), "Online");
    assert.deepEqual(await site.steps(await site.exported()), []);
  });

  test(`${form} leaves a container confined that was converted since`, async () => {
    const site = await withFormerRole();
    const text = await exportOf(site);
    await site.run("role convert app --publish 443");
    assert.deepEqual(await site.steps(text, "--delete"), []);
  });

  test(`${form} names an option that cannot be converted, and changes nothing`, async () => {
    const text = await exportOf(await withFormerRole({ CommandLine: "podman run -v named:/a %IMAGE%" }));
    const site = await openFileSite();
    const before = site.summary();
    await assert.rejects(site.apply(text), /CommandLine.*the volume 'named:\/a' is one of Podman's/);
    assert.equal(site.summary(), before);
  });
}

test("a role that was given Podman as its program comes back too", async () => {
  const old = await withFormerRole({ CommandLine: "podman run --volume %DATA%/www:/www %IMAGE% serve" });
  await old.run(`resource rename '${NAME}' 'app program'`);
  const text = await old.exported();
  const site = await openFileSite();
  await site.apply(text);
  assertConverted(site, "app program");
});

test("a backup of the configuration comes back with a Container", async () => {
  const text = backupText(await withFormerRole());
  const site = await openFileSite();
  await restore(site, text);
  assertConverted(site);
  assert.equal(stateOf(site), "Online");
});

test("what comes from a secret command line stays secret", async () => {
  const CommandLine = "podman run -e DSN=db://a:hunter2@h %IMAGE% --password=hunter2";
  for (const isOpen of [true, false]) {
    const text = backupText(await withFormerRole({ CommandLine }), isOpen);
    const site = await openFileSite();
    await restore(site, text);
    const { facade } = site;
    const stored = facade.state().tables.resources.get(shown(site).id)!.privateProperties;
    assert.ok(isSealed(String(stored["Command"])));
    assert.equal(facade.secrets.read(String(stored["Command"])), "--password=hunter2");
    assert.doesNotMatch(facade.durable(), /hunter2/);
    assert.equal((stored["Environment"] as string[]).length, 2);
  }
});

test("a backup whose container cannot be converted whole comes back, and stays offline", async () => {
  const text = backupText(await withFormerRole({ CommandLine: LINE.replace("--init", "--mount type=tmpfs,dst=/a") }));
  const site = await openFileSite();
  const { obstacles } = await site.client.send<RestorePlan>("POST", "/v1/backup/changes", { body: JSON.parse(text) });
  assert.match(obstacles.map(({ problem, outcome }) => problem + outcome).join(), /convert --mount.*stays offline$/);
  await restore(site, text);
  assertConverted(site);
  assert.equal(stateOf(site), "Offline");
  await restore(site, text);
  assert.equal(stateOf(site), "Offline");
});

test("the backup of a role comes back with a Container", async (t) => {
  await withFormerRole();
  const manifest = await Repository.prototype.manifest(undefined as never);
  t.mock.method(Repository.prototype, "manifest", async () => manifest);
  const site = await openFileSite();
  await site.run(DISK, "backup target add nas /srv/new");
  const { warnings } = await site.client.procedure("backup restore", { role: "app", backup: STORED.id });
  assert.match(warnings.join(), /is converted\. It keeps the node's network/);
  assertConverted(site);
  assert.equal(stateOf(site), "Online");
});
