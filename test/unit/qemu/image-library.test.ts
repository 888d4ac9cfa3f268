import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { utimesSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { storeImage } from "../../../src/drivers/qemu/image-library.ts";
import { addToUpload, isUploadOpen } from "../../../src/drivers/qemu/image-sources.ts";
import { readChecksum } from "../../../src/model/vms/images.ts";
import { CANCELLED } from "../../../src/model/vms/requests.ts";
import type { VmOrder } from "../../../src/model/vms/requests.ts";
import { until } from "../../support/until.ts";

const CONTENT = randomBytes(300_000);
const checksum = readChecksum(createHash("sha512").update(CONTENT).digest("hex"));
const root = mkdtempSync(join(tmpdir(), "muster-library-"));
const server = createServer(({ url }, response) => {
  if (url === "/moved") response.writeHead(302, { location: "/whole" }).end();
  else if (url === "/whole") response.end(CONTENT);
  else if (url === "/other") response.end("other");
  else if (url !== "/cut") response.writeHead(404).end();
  else response.writeHead(200, { "content-length": CONTENT.length }).write("some", () => response.destroy());
}).listen(0, "127.0.0.1");
await once(server, "listening");
const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
after(() => (server.close(), rmSync(root, { recursive: true })));

function store(directory: string, order: Partial<VmOrder<"storeImage">>, signal = new AbortController().signal) {
  const whole = { source: `${base}/moved`, checksum, directory, partial: ".partial-new", name: "a", bytesMax: 1e6 };
  return storeImage({ ...whole, ...order }, { signal, progress: () => undefined });
}

test("a download is stored, replaces nothing, and removes only old partial files", async () => {
  const directory = join(root, "good");
  mkdirSync(directory);
  for (const name of [".partial-old", ".partial-busy"]) writeFileSync(join(directory, name), "");
  utimesSync(join(directory, ".partial-old"), 0, 0);
  assert.equal(await store(directory, {}), CONTENT.length);
  await assert.rejects(store(directory, { source: `${base}/other`, checksum: null }), /exists/);
  assert.deepEqual(readdirSync(directory), [".partial-busy", "a"]);
  assert.deepEqual(readFileSync(join(directory, "a")), CONTENT);
});

test("a download that fails leaves nothing", async () => {
  const directory = join(root, "bad");
  await assert.rejects(store(directory, { source: `${base}/other` }), /checksum does not match/);
  await assert.rejects(store(directory, { source: `${base}/cut` }), /transfer stopped/);
  await assert.rejects(store(directory, { source: `${base}/absent` }), /status 404/);
  await assert.rejects(store(directory, { bytesMax: 1_000 }), /space for only/);
  symlinkSync(directory, join(root, "link"));
  await assert.rejects(store(join(root, "link"), {}), /symbolic link/);
  assert.deepEqual(readdirSync(directory), []);
});

test("an upload takes exactly its size, and can be cancelled", async () => {
  const [directory, cancel] = [join(root, "upload"), new AbortController()];
  const source = { id: "1", sizeBytes: CONTENT.length };
  const cancelled = assert.rejects(store(directory, { source }, cancel.signal), { message: CANCELLED });
  await until("it is open", () => isUploadOpen("1"));
  assert.ok(await addToUpload("1", CONTENT.subarray(0, 100_000)));
  cancel.abort();
  await cancelled;
  assert.deepEqual([await addToUpload("1", CONTENT.subarray(100_000)), readdirSync(directory)], [false, []]);
  const stored = store(directory, { source });
  await until("it is open again", () => isUploadOpen("1"));
  assert.ok(await addToUpload("1", CONTENT.subarray(0, 100_000)));
  assert.ok(!(await addToUpload("1", CONTENT)));
  assert.ok(await addToUpload("1", CONTENT.subarray(100_000)));
  assert.equal(await stored, CONTENT.length);
});
