import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { Lab } from "../../../src/lab/lab.ts";
import { processState } from "../../../src/lab/processes.ts";
import { CANNOT, run } from "../network/test-network.ts";

const from = (path: string): string => JSON.stringify(new URL(path, import.meta.url).href);

/** Creates one of each thing that benchmarks create, and prints their names. */
const BENCHMARK = `
import { spawn } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { DISK, cleanUpAfterExit, diskPrefix } from ${from("../../../bench/support/cleanup.ts")};
import { withLab } from ${from("../../lab/support/with-lab.ts")};
import { TestNetwork } from ${from("../network/test-network.ts")};
cleanUpAfterExit();
const { namespace } = new TestNetwork(1).host(1);
const options = { detached: true, stdio: "ignore" };
const inside = spawn("ip", ["netns", "exec", namespace, "sleep", "60"], options);
const outside = spawn("sleep", ["60"], options);
const paths = [mkdtempSync(tmpdir() + "/files-"), mkdtempSync(DISK + "/" + diskPrefix(process.pid))];
await withLab({ hosts: 1 }, (lab) => {
  console.log(JSON.stringify({ namespace, lab: lab.name, paths, processIds: [inside.pid, outside.pid] }));
  return new Promise(() => {});
});
`;

test("a benchmark that is killed leaves no lab, namespace, process or file", { skip: CANNOT }, async () => {
  const child = spawn(process.execPath, ["--input-type=module", "-e", BENCHMARK], { stdio: "pipe" });
  let errors = "";
  child.stderr.on("data", (piece) => (errors += piece));
  // The cleanup inherits standard error, so that is closed when it is done.
  const closed = once(child, "close");
  const [line] = await Promise.race([once(child.stdout, "data"), closed.then(() => assert.fail(errors))]);
  const made = JSON.parse(String(line)) as { namespace: string; lab: string; paths: string[]; processIds: number[] };
  const left = async (): Promise<unknown[]> => [
    ...made.paths.filter((path) => existsSync(path)),
    ...made.processIds.filter((processId) => (processState(processId) ?? "Z") !== "Z"),
    ...(await Lab.list()).map(({ name }) => name).filter((name) => name === made.lab),
    ...(run(["ip", "netns", "list"]).includes(made.namespace) ? [made.namespace] : []),
  ];
  const before = await left();
  child.kill("SIGKILL");
  await closed;
  assert.equal(before.length, 6);
  assert.deepEqual(await left(), [], errors);
});
