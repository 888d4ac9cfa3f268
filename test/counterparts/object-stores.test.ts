import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { after, before, describe, test } from "node:test";
import { cloudStore, proveCloud } from "../../src/consensus/witness/cloud.ts";
import { createAsk } from "../../src/consensus/witness/s3.ts";
import type { BucketAddress } from "../../src/consensus/witness/s3.ts";
import { condaPrograms, installFromConda } from "../support/conda.ts";
import { checkSafety } from "../support/safety.ts";
import { until } from "../support/until.ts";
import { testWitness } from "../support/witness-contract.ts";

/** The cloud witness with two other implementations of S3, each with its own conditional writes and errors. */

const [ACCOUNT, KEY] = ["muster", "key-that-must-not-be-seen"];
const STORES = [
  {
    name: "minio-server",
    version: "2025.01.20.14.49.07",
    endpoint: "http://127.0.112.1:9000",
    command: "minio server --address 127.0.112.1:9000 /tmp/data",
    race: { writers: 8, rounds: 100 },
    env: { MINIO_ROOT_USER: ACCOUNT, MINIO_ROOT_PASSWORD: KEY, MINIO_UPDATE: "off", MINIO_BROWSER: "off" },
  },
  {
    name: "seaweedfs",
    version: "4.18",
    endpoint: "http://127.0.112.2:8333",
    command: "weed server -ip=127.0.112.2 -dir=/tmp -s3 -master.telemetry=false -master.volumeSizeLimitMB=16",
    // Writers of one name wait for each other, two seconds each, and a node gives up after ten.
    race: { writers: 3, rounds: 5 },
    env: { AWS_ACCESS_KEY_ID: ACCOUNT, AWS_SECRET_ACCESS_KEY: KEY },
  },
];

for (const { name, version, endpoint, command, race, env } of STORES) {
  const skip = process.getuid?.() === 0 ? installFromConda(name, version) : "needs root";
  describe(name, { skip }, () => {
    const bucket: BucketAddress = { endpoint, bucket: "records", region: "us-east-1", account: ACCOUNT, key: KEY };
    let server: ChildProcess;

    before(async () => {
      // Its data and sockets are in a private /tmp, and disappear with it.
      const script = `mount -t tmpfs store /tmp && cd /tmp && exec ${condaPrograms(name, version)}/${command}`;
      server = spawn("setpriv", ["--pdeathsig", "KILL", "unshare", "--mount", "sh", "-c", script], {
        env: { PATH: process.env["PATH"], HOME: "/tmp", ...env },
        stdio: "ignore",
      });
      const ask = createAsk(bucket);
      const waiting = { ignoresErrors: true, everyMs: 200 };
      await until(`${name} creates a bucket`, async () => (await ask("PUT", "")).status === 200, waiting);
      // A new SeaweedFS takes one write, and then none until it has waited for other volume servers.
      for (const one of ["first", "second"])
        await until(`${name} stores`, () => cloudStore(bucket, "start").create(one, "x"), waiting);
    });

    after(async () => {
      if (server.kill("SIGKILL")) await once(server, "exit");
    });

    test("passes the proof for a witness, which leaves nothing", async () => {
      await proveCloud(bucket, "proof");
      assert.deepEqual(await cloudStore(bucket, "proof").list(), []);
    });

    testWitness("keeps the contract of a witness", (folder) => cloudStore(bucket, `muster-1/${folder}`));

    test("of several writers of one name exactly one wins", async () => {
      const store = cloudStore(bucket, "race");
      for (let round = 0; round < race.rounds; round++) {
        const writers = Array.from({ length: race.writers }, (_one, number) =>
          store.create(`claim-${round}`, String(number)),
        );
        const created = await Promise.all(writers);
        const winners = created.filter(Boolean).length;
        checkSafety("two owners", () => assert.ok(winners <= 1, `${winners} writers won one claim`));
        assert.equal(await store.read(`claim-${round}`), String(created.indexOf(true)));
      }
    });

    test("its errors name the property to correct", async () => {
      const wrong = (changed: Partial<BucketAddress>) => proveCloud({ ...bucket, ...changed }, "proof");
      await assert.rejects(wrong({ key: "mistyped" }), /PrimaryKey/);
      await assert.rejects(wrong({ account: "unknown" }), /'unknown' .*AccountName/);
      await assert.rejects(cloudStore({ ...bucket, bucket: "other" }, "f").read("a"), /'other' .*ContainerName/);
    });
  });
}
