import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { CANNOT } from "../unit/network/test-network.ts";

test("the defaults of a new file server, with Samba and nfs-ganesha", { skip: CANNOT }, () => {
  const file = fileURLToPath(new URL("in-namespace/share-defaults.ts", import.meta.url));
  const own = ["--net", "--pid", "--mount-proc", "--fork", "--kill-child"];
  const { NODE_TEST_CONTEXT: _outer, ...env } = process.env;
  const { status, stdout, stderr } = spawnSync("unshare", [...own, process.execPath, "--test-force-exit", file], {
    env,
  });
  assert.equal(status, 0, `${stdout}${stderr}`);
});
