import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { nothingRuns } from "../../../src/cli/nothing-runs.ts";
import { createHostCluster } from "../../../src/host/create.ts";
import { createCluster } from "../../../src/service/directory/cluster-files.ts";

const place = mkdtempSync(join(tmpdir(), "muster-nothing-"));
after(() => rmSync(place, { recursive: true }));

test("where no cluster runs, the next command fits the machine", async () => {
  const member = join(place, "member");
  const args = { clusterName: "shop", node: "n1", addresses: ["127.0.0.1"], profile: "standard" } as const;
  await createHostCluster({ directory: member, ...args });
  const embedded = join(place, "on one machine");
  createCluster(embedded, "demo", ["n1", "n2"]);
  const former = process.env["MUSTER_DIRECTORY"];
  const nextOf = (directory: string, given?: string, labs: readonly string[] = []): string => {
    process.env["MUSTER_DIRECTORY"] = directory;
    return nothingRuns(given, labs).next;
  };
  try {
    assert.match(nextOf(member), /: muster node start$/);
    assert.match(nextOf(place, member), new RegExp(`: muster node start --directory ${member}$`));
    assert.match(nextOf(place, embedded), /: muster try --directory '.*on one machine'$/);
    assert.match(nextOf(place, undefined, ["lab"]), /: muster lab shell n1 --name lab$/);
    assert.match(nextOf(place), /muster cluster create NAME/);
  } finally {
    if (former === undefined) delete process.env["MUSTER_DIRECTORY"];
    else process.env["MUSTER_DIRECTORY"] = former;
  }
});
