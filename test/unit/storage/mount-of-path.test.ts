import assert from "node:assert/strict";
import { mkdtempSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { guestMountsOf } from "../../../src/drivers/storage/file-servers.ts";
import { NO_FILE_SERVER } from "../../../src/model/vms/guest-mounts.ts";
import { parseMounts } from "../../../src/platform/mount-table.ts";
import { serverOfMount } from "../../../src/service/admission/route-discovery.ts";

const directory = realpathSync(mkdtempSync(`${tmpdir()}/muster-links-`));
after(() => rmSync(directory, { recursive: true }));
symlinkSync("/mnt/the nas/guests", `${directory}/nas`);
symlinkSync("/ClusterStorage/data", `${directory}/volume`);

const TABLE = [
  "/ rw - ext4 /dev/sda rw",
  "/mnt/the\\040nas rw - nfs4 nas:/w rw,hard,clientaddr=10.0.0.1,addr=10.0.0.9",
  "/mnt/the\\040nas/tmp rw - tmpfs tmpfs rw",
  "/ClusterStorage/data rw - nfs4 pool:/ rw,hard,addr=10.0.0.8",
];
const mounts = parseMounts(TABLE.map((line) => `1 1 0:1 / ${line}`).join("\n"));

test("the server of a path is that of the innermost mount, also through a link", () => {
  const paths = ["/mnt/the nas", "/mnt/the nas/w", "/mnt/the nas2", "/mnt/the nas/tmp/w", `${directory}/nas/w`];
  assert.deepEqual(
    paths.map((path) => serverOfMount(mounts, path)),
    ["10.0.0.9", "10.0.0.9", null, null, "10.0.0.9"],
  );
});

test("a guest's file server is found through a link, and reported as the guest names it", () => {
  assert.deepEqual(guestMountsOf([`${directory}/nas/web/disk0`, `${directory}/disk1`], mounts), {
    "/": NO_FILE_SERVER,
    [`${directory}/nas`]: "",
  });
});

test("a link does not let a shared volume pass for a file server", () => {
  assert.notEqual(Object.values(guestMountsOf([`${directory}/volume/disk0`], mounts))[0], "");
});
