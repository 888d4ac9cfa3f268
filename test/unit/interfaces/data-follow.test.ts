import assert from "node:assert/strict";
import { test } from "node:test";
import { keptDefaultsNotes } from "../../../src/core/answers/kept-defaults.ts";
import { describeGroup, describeResource } from "../../../src/core/index.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { proposedBy, refuseNowhere } from "../../../src/service/admission/examination.ts";
import { fakePodman } from "../../support/fake-podman.ts";
import { composeOf, pinnedImage, withPodman } from "./container-rows.ts";
import { file } from "./rows.ts";
import { openSite } from "./site.ts";
import type { Site } from "./site.ts";

/** A role's data follow it, or the role is neither created nor changed. */

async function newSite() {
  const site = openSite();
  await withPodman(site);
  await site.client.procedure("disk add", { name: "data", disk: "wwn:shared" });
  const run = (line: string) => site.muster(parseCommandLine(line));
  const refuses = async (line: string, message: RegExp): Promise<void> => {
    const before = site.summary();
    await assert.rejects(run(line), message);
    assert.equal(site.summary(), before);
  };
  return { site, run, refuses };
}

/** From now on, every image declares a volume. */
function declareVolume(): void {
  const image = { Id: "1".repeat(64), Digest: `sha256:${"1".repeat(64)}`, RepoTags: null };
  fakePodman(`echo '${JSON.stringify([{ ...image, Config: { Volumes: { "/rows": {} } } }])}'`);
}

const valuesOf = ({ facade }: Site, resource: string) => describeResource(facade.state(), resource).privateProperties;
const NEEDS_DISK = /has its data in \/(rows|var\/lib\/\w+), so the role needs a disk/;

test("a container whose image declares a volume is created only with a disk, or with a waiver", async () => {
  const { run, refuses } = await newSite();
  declareVolume();
  await refuses(`role create a --image ${pinnedImage("1")}`, NEEDS_DISK);
  await refuses(`role create a --compose ${file("db.yaml", composeOf("db"))}`, NEEDS_DISK);
  await run(`role create a --image ${pinnedImage("1")} DisposablePaths=/rows --no-start`);
  await run(`role create b --compose ${file("cache.yaml", `${composeOf("db")}\n    tmpfs: /rows`)} --no-start`);
  await run(`role create c --image ${pinnedImage("1")} --disk data --no-start`);
});

test("no update gives a role without a disk such an image", async () => {
  const { run, refuses } = await newSite();
  await run(`role create a --compose ${file("one.yaml", composeOf("web"))} --no-start`);
  declareVolume();
  const changed = file("two.yaml", composeOf("web").replace(pinnedImage("1"), pinnedImage("2")));
  await refuses(`role update a --compose ${changed}`, NEEDS_DISK);
  await refuses(`role set-image a ${pinnedImage("2")}`, NEEDS_DISK);
  await run("resource set 'a container web' DisposablePaths+=/rows");
  await run(`role update a --compose ${changed}`);
});

test("a service with data needs a disk, which then has them, or an explicit choice", async () => {
  const { site, run, refuses } = await newSite();
  for (const unit of ["redis-server", "kea-dhcp4-server.service", "postgresql@17-main", "mariadb"])
    await refuses(`role create a --unit ${unit}`, NEEDS_DISK);
  await refuses("role create a --unit own ServiceDirectories=/var/lib/own", NEEDS_DISK);
  await run("role create a --unit redis-server --disk data --no-start");
  assert.equal(valuesOf(site, "a service")["DataDirectory"], "/srv/data/service");
  await run("role create b --unit valkey LocalData=yes --no-start");
  await run("role create c --unit nginx --no-start");
  assert.deepEqual(keptDefaultsNotes(site.facade.state()), []);
});

test("a disk that is mounted at the data of a service needs no DataDirectory", async () => {
  const { site, run } = await newSite();
  await run("role create a --unit redis-server --disk data:/var/lib/redis --no-start");
  assert.equal(valuesOf(site, "a service")["DataDirectory"], "");
});

test("an existing service with local data is listed with a command that moves them", async () => {
  const { site, run } = await newSite();
  await run("role create a --disk data --no-start");
  await run("resource create cache --role a --type 'Generic Service' --needs data ServiceName=redis-server --force");
  const [, command] = /Next: muster (.*)/.exec(keptDefaultsNotes(site.facade.state()).join("\n"))!;
  await run(command!);
  assert.equal(valuesOf(site, "cache")["DataDirectory"], "/srv/data/service");
  assert.deepEqual(keptDefaultsNotes(site.facade.state()), []);
});

test("resource create refuses such a service too, with a setting that helps", async () => {
  const { site, run } = await newSite();
  await run("role create a --disk data --no-start");
  const refusalOf = (more: object) => {
    const privateProperties = { ServiceName: "redis-server", ...more };
    const command = {
      verb: "resource.create",
      name: "cache",
      group: "a",
      type: "Generic Service",
      privateProperties,
    } as const;
    return refuseNowhere(proposedBy(site.facade.state(), command)!, async () => ({ before: null, after: null }));
  };
  await assert.rejects(refusalOf({}), /data in \/var\/lib\/redis.*Add DataDirectory=\/srv\/data\/service/);
  await refusalOf({ DataDirectory: "/srv/data/service" });
  await refusalOf({ LocalData: 1 });
});

test("a service is not created while a node that may have its data does not answer", async () => {
  const { site, run, refuses } = await newSite();
  site.facade.answers.dataBytes = (node) => (node === "n2" ? null : 0);
  await refuses("role create a --unit redis-server --disk data --no-start", /n2 may have the service's data/);
  await run("role create a --unit redis-server --disk data --no-start --force");
});

test("the service of a cluster file also begins on the node that has its data", async () => {
  const { site, run } = await newSite();
  site.facade.answers.dataBytes = (node) => (node === "n2" ? 90 : 89);
  await run(`cluster apply ${file("redis.yaml", "roles:\n  a: { unit: redis-server, disk: data, online: false }")}`);
  assert.equal(describeGroup(site.facade.state(), "a").ownerNode, "n2");
});

test("the listed command also finds a disk that the service needs through another resource", async () => {
  const { site, run } = await newSite();
  await run("role create a --disk data --no-start");
  await run("resource create web --role a --type 'Generic Service' --needs data ServiceName=nginx");
  await run("resource create cache --role a --type 'Generic Service' --needs web ServiceName=redis-server --force");
  assert.match(keptDefaultsNotes(site.facade.state()).join("\n"), /DataDirectory=\/srv\/data\/service/);
});

test("a cluster file creates no such role either", async () => {
  const { refuses } = await newSite();
  declareVolume();
  for (const [name, entry] of [
    ["unit", "redis-server"],
    ["image", pinnedImage("1")],
  ])
    await refuses(`cluster apply ${file(`${name}.yaml`, `roles:\n  a: { ${name}: "${entry}" }`)}`, NEEDS_DISK);
});

test("a container writes to a local directory of its node only if the file states that", async () => {
  const { run, refuses } = await newSite();
  const create = (name: string, mount: string): string =>
    `role create ${name} --allow-node-access --no-start --compose ` +
    file(`${name}.yaml`, `${composeOf("db")}\n    volumes: [${mount}]`);
  await refuses(create("a", "'/var/lib:/rows'"), /\/var\/lib .*each node/);
  await run(create("b", "'/var/lib:/rows:ro'"));
  await run(create("c", "{ type: bind, source: /var/lib, target: /rows, x-node-local: true }"));
  await run(create("d", "'/dev/null:/null'"));
});

test("an update that forgets a variable does not fall back to its default", async () => {
  const { run, refuses } = await newSite();
  const path = file("default.yaml", `${composeOf("db")}\n    environment: { DATABASE: "\${NAME:-test}" }`);
  await run(`role create a --compose ${path} --variable NAME=production --no-start`);
  await refuses(`role update a --compose ${path}`, /DATABASE of db would change/);
  await run(`role update a --compose ${path} --variable NAME=`);
});

test("an image that has moved its volume does not start on an empty one", async () => {
  const { run, refuses } = await newSite();
  const inspected = (path: string): string =>
    JSON.stringify([{ Id: "1".repeat(64), Digest: "", RepoTags: null, Config: { Volumes: { [path]: {} } } }]);
  fakePodman(`case "$*" in *@sha256:2*) echo '${inspected("/db")}';; *) echo '${inspected("/db/data")}';; esac`);
  await run(`role create a --image ${pinnedImage("1")} --disk data --no-start`);
  await refuses(`role set-image a ${pinnedImage("2")}`, /has its data in \/db, and no longer in \/db\/data/);
  await run("role keep a /db");
  await run(`role set-image a ${pinnedImage("2")}`);
});

test("a cluster file does not move the data of a service that exists", async () => {
  const { site, run } = await newSite();
  await run("role create a --unit redis-server --disk data LocalData=yes --no-start");
  await run("resource set 'a service' LocalData=no");
  await run(`cluster apply ${file("former.yaml", "roles:\n  a: { unit: redis-server, disk: data }")}`);
  assert.equal(valuesOf(site, "a service")["DataDirectory"], "");
});

test("an update that forgets the variable in the path of an env_file does not take another file", async () => {
  const { run, refuses } = await newSite();
  for (const name of ["test", "production"]) file(`${name}.env`, `DATABASE=${name}\n`);
  const path = file("stage.yaml", `${composeOf("db")}\n    env_file: "\${STAGE:-test}.env"`);
  await run(`role create a --compose ${path} --variable STAGE=production --no-start`);
  await refuses(`role update a --compose ${path}`, /of db would change/);
  await run(`role update a --compose ${path} --variable STAGE=test`);
});
