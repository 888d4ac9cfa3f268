import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import type { Server } from "node:https";
import { connect } from "node:net";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { createWitnessDaemon } from "../../../src/consensus/witness/daemon-server.ts";
import { daemonStore } from "../../../src/consensus/witness/daemon.ts";
import { fileShareStore } from "../../../src/consensus/witness/file-share.ts";
import { createRecordWitness, nameOf } from "../../../src/consensus/witness/record-store.ts";
import type { RecordStore } from "../../../src/consensus/witness/record-store.ts";
import type { MusterError } from "../../../src/model/errors.ts";
import { createIdentity, fingerprint } from "../../../src/platform/security/certificates.ts";
import { proveWitness } from "../../../src/service/engines/witnesses.ts";
import { append, initialise, read, record, testWitness } from "../../support/witness-contract.ts";

const base = mkdtempSync(join(tmpdir(), "muster-witness-"));
let daemon: Server;
let pin = "";

before(async () => {
  const identity = await createIdentity("witness.test");
  pin = fingerprint(identity.certificate);
  daemon = createWitnessDaemon({
    directory: join(base, "daemon"),
    identity,
    admissionCode: "welcome",
    log: () => undefined,
  });
  await new Promise<void>((resolve) => daemon.listen({ host: "127.0.0.1", port: 0 }, resolve));
});

after(() => {
  daemon.close();
  daemon.closeAllConnections();
  rmSync(base, { recursive: true, force: true });
});

function daemonOf(witness: string, changed: Partial<Parameters<typeof daemonStore>[0]> = {}): RecordStore {
  return daemonStore({
    address: `127.0.0.1:${(daemon.address() as AddressInfo).port}`,
    fingerprint: pin,
    tokens: () => ["secret"],
    admissionCode: "welcome",
    cluster: "cluster",
    witness,
    ...changed,
  });
}

const kinds: Readonly<Record<string, (name: string) => RecordStore>> = {
  "file share": (name) => fileShareStore(base, `share/${name}`),
  daemon: (name) => daemonOf(name),
};

for (const [kind, storeOf] of Object.entries(kinds)) testWitness(kind, storeOf);

test("file share: a share that is not there answers with a reason; a torn record is not built upon", async () => {
  const gone = createRecordWitness(fileShareStore(join(base, "nowhere"), "w"));
  const reason = `there is no directory ${join(base, "nowhere")}. Mount the share there on every node`;
  assert.deepEqual(await initialise(gone), { kind: "unknown", reason });
  const torn = createRecordWitness(fileShareStore(base, "torn"));
  await initialise(torn);
  writeFileSync(join(base, "torn", nameOf(1)), '{"position":1,');
  const answer = await read(torn);
  assert.match(answer.kind === "unreachable" ? answer.reason : answer.kind, /read/);
  assert.deepEqual(
    readdirSync(join(base, "torn")).filter((name) => name.startsWith("writing-")),
    [],
  );
});

test("file share: a directory that is not there, or takes no file, is refused when it is configured", async () => {
  const directory = mkdtempSync(join(tmpdir(), "muster-share-"));
  const prove = (SharePath: string): Promise<void> =>
    proveWitness({ verb: "quorum.set", witness: { kind: "fileShare", properties: { SharePath } } }, "1");
  try {
    await prove(directory);
    assert.deepEqual(readdirSync(directory), [], "nothing is left in it");
    for (const path of [join(directory, "none"), "/proc"])
      await assert.rejects(prove(path), (error: MusterError) => error.details["field"] === "SharePath");
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("file share: what is no record but has its name is never taken for one that was created", async () => {
  mkdirSync(join(base, "plain", nameOf(0)), { recursive: true });
  const answer = await append(createRecordWitness(fileShareStore(base, "plain")), record(0));
  assert.equal(answer.kind, "unknown");
});

test("a place far away is read in few turns, never more at once than it bears", async () => {
  const store = fileShareStore(base, "far");
  const witness = createRecordWitness(store);
  await initialise(witness);
  for (let position = 1; position < 40; position++) await append(witness, record(position));
  let [now, most, turns] = [0, 0, 0];
  const far = createRecordWitness({
    ...store,
    readsAtOnce: 16,
    async read(name) {
      if (now === 0) turns++;
      most = Math.max(most, ++now);
      await new Promise((resolve) => setImmediate(resolve));
      now--;
      return store.read(name);
    },
  });
  const answer = await read(far);
  assert.deepEqual(
    answer.kind === "records" && answer.records.map((one) => one.position),
    Array.from({ length: 40 }, (_, position) => position),
  );
  assert.equal(most, 16);
  assert.equal(turns, 4, "three for the records, one for what the listing may not show");
});

test("one question at a time, and one that waits for its answer: a place that hangs is not asked again", async () => {
  let asked = 0;
  const { promise, resolve } = Promise.withResolvers<null>();
  const witness = createRecordWitness({
    ...kinds["file share"]!("hangs"),
    list: () => {
      asked++;
      return promise;
    },
  });
  const first = read(witness);
  const second = read(witness);
  assert.match(((await read(witness)) as { readonly reason: string }).reason, /answer/);
  assert.equal(asked, 1);
  resolve(null);
  assert.deepEqual(await first, { kind: "missing" });
  assert.deepEqual(await second, { kind: "missing" });
  assert.deepEqual(await read(witness), { kind: "missing" });
  assert.equal(asked, 3);
});

test("daemon: a damaged token file lets no cluster in, and is named", async () => {
  const directory = join(base, "daemon", "torn");
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "token"), "");
  await assert.rejects(daemonOf("guarded", { cluster: "torn" }).list(), /torn\/token is damaged/);
});

test("daemon: a cluster that has rotated its keys replaces its token, and the old one is refused", async () => {
  const withTokens = (...tokens: string[]): RecordStore => daemonOf("w", { cluster: "rotated", tokens: () => tokens });
  await withTokens("old").list();
  await assert.rejects(withTokens("new", "guessed").list(), /token/);
  await withTokens("new", "between", "old").list();
  await withTokens("new").list();
  await assert.rejects(withTokens("old").list(), /token/);
  await assert.rejects(withTokens("another", "old").list(), /token/);
});

test("daemon: after an old disk has replaced the token, the refusal names a remedy that works", async () => {
  const withTokens = (...tokens: string[]): RecordStore => daemonOf("w", { cluster: "taken", tokens: () => tokens });
  await withTokens("old").list();
  await withTokens("intruder", "old").list();
  const path = join(base, "daemon", "taken", "token");
  await assert.rejects(
    withTokens("new", "old").list(),
    ({ message }: Error) => message.includes(`delete ${path}`) && message.includes("admission-code"),
  );
  rmSync(path);
  await withTokens("new", "old").list();
  await assert.rejects(withTokens("intruder", "old").list(), /token/);
});

test("daemon: another certificate, another token, names and methods that are none", async () => {
  await initialise(createRecordWitness(daemonOf("guarded")));
  const reasonOf = async (store: RecordStore): Promise<string> => {
    const answer = await read(createRecordWitness(store));
    return answer.kind === "unreachable" ? answer.reason : answer.kind;
  };
  assert.match(await reasonOf(daemonOf("guarded", { fingerprint: "00".repeat(32) })), /certificate/);
  assert.match(await reasonOf(daemonOf("guarded", { tokens: () => ["other"] })), /cluster/);
  assert.match(await reasonOf(daemonOf("../etc", {})), /./);
  assert.match(await reasonOf(daemonOf("guarded", { address: "127.0.0.1:1" })), /ECONNREFUSED/);
  await assert.rejects(daemonOf("guarded").create("claim-1", "{}"));
  await assert.rejects(daemonOf("guarded").create(nameOf(9), "x".repeat(70_000)));
});

test("daemon: a new cluster needs the admission code, and leaves no trace without it", async () => {
  for (const admissionCode of ["", "wrong"])
    await assert.rejects(daemonOf("w", { cluster: "stranger", admissionCode }).list(), /not admitted/);
  assert.ok(!existsSync(join(base, "daemon", "stranger")));
  assert.equal(await daemonOf("w", { cluster: "stranger" }).list(), null);
  assert.equal(await daemonOf("w", { cluster: "stranger", admissionCode: "" }).list(), null, "it is known now");
});

test("daemon: silent connections do not keep a cluster out", async () => {
  const { port } = daemon.address() as AddressInfo;
  const silent = Array.from({ length: 600 }, (_, number) =>
    connect({ host: "127.0.0.1", port, localAddress: `127.0.9.${1 + (number % 3)}` }).on("error", () => undefined),
  );
  try {
    await Promise.all(silent.map((socket) => new Promise((done) => socket.once("connect", done).once("close", done))));
    assert.equal(await daemonOf("busy").list(), null);
  } finally {
    for (const socket of silent) socket.destroy();
  }
});
