import assert from "node:assert/strict";
import { test } from "node:test";
import { describeResource, describeResources, describeRole } from "../../../src/core/index.ts";
import { plant } from "../containers/project.ts";
import { composeOf, withFormerContainer, withPodman } from "./container-rows.ts";
import { openSite, TOKEN } from "./site.ts";
import type { Site } from "./site.ts";

const WEB = "app container web";
const group = "app";

/** A file whose last service, `web`, has these keys. */
const fileOf = (...keys: string[]): string => [composeOf("db", "web"), ...keys].join("\n    ");
const shown = ({ facade }: Site, resource = WEB) => describeResource(facade.state(), resource);

async function siteWith(composeContent: string, more: object = { disks: ["data"] }): Promise<Site> {
  const site = openSite();
  await withPodman(site);
  await site.client.procedure("disk add", { name: "data", disk: "wwn:shared" });
  await site.client.procedure("role create", { name: group, composeContent, ...more });
  await site.client.command({ verb: "group.online", group });
  return site;
}

/** From now on, every container has data in this path. */
function writeTo({ facade: { jobs } }: Site, path: string): void {
  jobs["container.findUnkept"] = (_node, { ignored }) => (ignored.includes(path) ? "" : path);
}

async function siteWithFormerPair(): Promise<Site> {
  const site = openSite();
  await withFormerContainer(site);
  const { type, privateProperties } = shown(site, "app program");
  const values = { Image: privateProperties["Image"]!, CommandLine: "podman run %IMAGE% second" };
  const second = { name: "second", group, type, privateProperties: values, dependency: "[app program]", start: true };
  site.facade.commit({ verb: "resource.create", ...second });
  return site;
}

/** The node is lost after this many commands about roles and resources. @returns whether that happened */
async function isInterrupted(site: Site, count: number, run: () => Promise<unknown>): Promise<boolean> {
  const { command: send } = site.facade;
  let left = count;
  site.facade.command = async (command, ...rest) => {
    if (/^(resource|group)\./.test(command.verb) && --left < 0) throw new Error("the node is lost");
    return send(command, ...rest);
  };
  await run().catch((error: unknown) => assert.ok(left < 0, String(error)));
  site.facade.command = send;
  return left < 0;
}

const containersOf = ({ facade }: Site) =>
  describeResources(facade.state()).filter(({ privateProperties }) => privateProperties["Image"]);

test("wherever role convert is interrupted, each container exists once, and a repetition finishes it", async () => {
  for (let count = 0, goesFurther = true; goesFurther; count++) {
    const site = await siteWithFormerPair();
    const convert = () => site.client.procedure("role convert", { group });
    goesFurther = await isInterrupted(site, count, convert);
    const names = containersOf(site).map(({ name }) => name);
    assert.deepEqual(names.toSorted(), ["app program", "second"], `after ${count} commands`);
    if (containersOf(site).some(({ type }) => type !== "Container")) await convert();
    for (const { type, state, privateProperties } of containersOf(site))
      assert.deepEqual([type, state, privateProperties["NodeNetwork"]], ["Container", "Online", 1]);
    assert.equal(shown(site, "second").privateProperties["Command"], "second");
    assert.match(shown(site, "second").dependency, /^\[app program\] and/);
  }
});

test("the former containers return if the converted ones do not start", async (t) => {
  const site = await siteWithFormerPair();
  const summary = () => containersOf(site).map((one) => [one.type, one.state, one.dependency, one.privateProperties]);
  const before = summary();
  const { command: send } = site.facade;
  let starts = 0;
  t.mock.method(site.facade, "command", async (...args: Parameters<typeof send>) =>
    args[0].verb === "group.online" && starts++ === 0 ? assert.fail("no start") : send(...args),
  );
  await assert.rejects(site.client.procedure("role convert", { group }), { next: /has its former container again/ });
  assert.deepEqual(new Set(summary()), new Set(before));
});

test("only a container that is set to offline can be replaced", async () => {
  const site = await siteWith(fileOf());
  const replace = (replaces: string, dependency = "") =>
    site.client.command({
      verb: "resource.create",
      name: "new",
      group,
      type: "Container Network",
      replaces,
      dependency,
    });
  await assert.rejects(replace(WEB), { code: "MUSTER_RESOURCE_NOT_OFFLINE" });
  await site.client.command({ verb: "group.offline", group });
  await assert.rejects(replace("data"), /not a container/);
  await assert.rejects(replace(WEB, `[${WEB}]`), { code: "MUSTER_DEPENDENCY_CYCLE" });
});

test("role convert does not call containers confined that keep the node's network", async () => {
  const { steps, warnings } = await (await siteWithFormerPair()).client.procedure("role convert", { group });
  assert.doesNotMatch(steps.join(), /confined/);
  assert.match(warnings.join(), /'second' is not confined. It keeps the node's network, the node's user ids/);
});

test("wherever the rename of a service is interrupted, only one container has its data", async () => {
  const named = (name: string): string => `${composeOf(name)}\n    volumes: [/rows]`;
  for (let count = 0, goesFurther = true; goesFurther; count++) {
    const site = await siteWith(named("db"));
    const update = () => site.client.procedure("role update", { group, composeContent: named("store") });
    goesFurther = await isInterrupted(site, count, update);
    assert.equal(containersOf(site).length, 1, `after ${count} commands`);
  }
});

test("the dry runs of a compose file show none of its secrets", async () => {
  const { url } = await siteWith(fileOf());
  const keys = ["environment: { DB_PASSWORD: $PASSWORD }", "command: run $PASSWORD", "secrets: [key]"];
  const composeContent = `${fileOf(...keys)}\nsecrets: { key: { content: canary } }`;
  const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" };
  for (const [path, more] of Object.entries({ "groups/app/updates": {}, "role-creations": { name: "twin" } })) {
    const body = JSON.stringify({ composeContent, variables: ["PASSWORD=canary"], ...more });
    const output = await (await fetch(`${url}/v1/${path}?dryRun=true`, { method: "POST", headers, body })).text();
    assert.match(output, /"commands":\[\{/);
    assert.doesNotMatch(output, new RegExp(`canary|${btoa("canary")}`));
  }
});

test("role update discards data outside the volumes only with consent", async () => {
  const site = await siteWith(fileOf());
  writeTo(site, "/uploads");
  const update = (composeContent: string, acceptLoss = false) =>
    site.client.procedure("role update", { group, composeContent, acceptLoss });
  const before = site.summary();
  const refusal = { message: /web' has written data to \/uploads/, next: /role keep app \/uploads --container web/ };
  for (const file of [fileOf("user: a"), composeOf("db")]) await assert.rejects(update(file), refusal);
  assert.equal(site.summary(), before);
  assert.match((await update(fileOf("user: a"), true)).warnings.join(), /\/uploads/);
});

test("role update needs no consent for data that it keeps, or that role keep has kept", async () => {
  for (const isInFile of [true, false]) {
    const site = await siteWith(fileOf());
    writeTo(site, "/uploads");
    if (!isInFile) await site.client.procedure("role keep", { group, path: "/uploads", container: "web" });
    await site.client.procedure("role update", {
      group,
      composeContent: fileOf("user: a", isInFile ? "volumes: [/uploads]" : ""),
    });
    assert.equal(shown(site).privateProperties["User"], "a");
  }
});

test("role convert needs that consent too", async () => {
  const site = openSite();
  await withFormerContainer(site);
  writeTo(site, "/uploads");
  await assert.rejects(site.client.procedure("role convert", { group }), /written data to \/uploads/);
  await site.client.procedure("role convert", { group, acceptLoss: true });
});

test("role update and role keep leave alternatives among the dependencies", async () => {
  for (const isKeep of [true, false]) {
    const site = await siteWith(fileOf(), {});
    for (const name of ["a", "b"])
      await site.client.command({ verb: "resource.create", name, group, type: "Container Network", start: true });
    const dependency = `${shown(site).dependency} and ([a] or [b])`;
    await site.client.command({ verb: "resource.depend", resource: WEB, dependency });
    await (isKeep
      ? site.client.procedure("role keep", { group, path: "/rows", container: "web", disk: "data" })
      : site.client.procedure("role update", { group, composeContent: fileOf("volumes: [/rows]"), disk: "data" }));
    assert.equal(shown(site).dependency, `${dependency} and [data]`);
  }
});

test("a failed copy leaves a stopped role stopped", async (t) => {
  const site = await siteWith(fileOf());
  await site.client.command({ verb: "group.offline", group });
  site.facade.jobs["container.unpack"] = () => Promise.reject(new Error("full"));
  const top = plant(t, { "compose.yaml": fileOf("volumes: ['./www:/www']"), "www/page": "" });
  await assert.rejects(site.client.procedure("role update", { group, compose: `${top}/compose.yaml` }), /full/);
  assert.deepEqual([shown(site, "data").state, describeRole(site.facade.state(), group).state], ["Offline", "Offline"]);
});

test("a forgotten variable is refused in any key, unless that stays as it is", async () => {
  for (const key of ["command: run $A", "user: a$A", "healthcheck: { test: ping $A }", "working_dir: /a$A"]) {
    const site = await siteWith(fileOf(key), { variables: ["A=1"] });
    const update = (composeContent: string, variables: string[] = []) =>
      site.client.procedure("role update", { group, composeContent, variables });
    await assert.rejects(update(fileOf(key)), /\(\$A\) of web would change/, key);
    await update(fileOf(key), ["A="]);
    await update(fileOf(key, "ports: [80]"));
  }
});
