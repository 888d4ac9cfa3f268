import assert from "node:assert/strict";
import { test } from "node:test";
import { openSite, TOKEN } from "./site.ts";

/** The filters of the audit log and of events follow a role, and not its name. */

async function open() {
  const site = openSite({ isAudited: true });
  const run = (line: string) => site.muster(line.split(" "));
  const create = async (name: string, resource: string): Promise<void> => {
    await site.client.command({ verb: "group.create", name });
    const privateProperties = { CommandLine: "sleep 9" };
    const type = "Generic Application";
    await site.client.command({ verb: "resource.create", group: name, name: resource, type, privateProperties });
  };
  return { ...site, run, create };
}

for (const list of ["audit", "events"])
  test(`${list} --role has the entries under former names, and none of other roles`, async () => {
    const { run, create } = await open();
    await create("office", "of-deleted");
    await run("role delete office --force");
    await create("files", "of-renamed");
    await run("role rename files between");
    await create("files", "of-successor");
    await run("role rename between office");
    const marks = async (role: string) => [...new Set((await run(`${list} --role ${role}`)).match(/of-\w+/g))];
    assert.deepEqual(await marks("office"), ["of-renamed"]);
    assert.deepEqual(await marks("files"), ["of-successor"]);
    await run("role delete files --force");
    assert.deepEqual(await marks("files"), ["of-renamed", "of-successor"]);
  });

test("a stream of events follows its role through a rename", async () => {
  const { run, create, url } = await open();
  await create("files", "of-renamed");
  const options = { headers: { authorization: `Bearer ${TOKEN}` }, signal: AbortSignal.timeout(10_000) };
  const { body } = await fetch(`${url}/v1/events/stream?group=files`, options);
  await run("role rename files office");
  await create("files", "of-successor");
  await run("role delete office --force");
  await run("role delete files --force");
  let text = "";
  for await (const chunk of body!) if ((text += Buffer.from(chunk)).includes("was deleted")) break;
  assert.match(text, /'office' was deleted/);
  assert.doesNotMatch(text, /of-successor/);
});
