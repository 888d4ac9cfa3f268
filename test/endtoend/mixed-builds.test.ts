import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { build } from "../../src/model/version.ts";
import { Launcher } from "./support/launcher.ts";
import { kill } from "./support/processes.ts";
import { ROOT, Sandbox } from "./support/sandbox.ts";
import { until } from "./support/until.ts";

const sandbox = new Sandbox("127.0.17.9");
after(() => sandbox.dispose());

test("a node whose build decides differently is reported with both builds on every node", async () => {
  const launcher = await Launcher.start(sandbox, {
    options: ["--address", "127.0.17.9", "--no-restart"],
    program: ["sleep", "600"],
  });
  const { build: own, processId } = (await launcher.node("n3")).information!;
  kill(processId, "SIGKILL");
  await until("n3 is down", async () => (await launcher.node("n3")).state === "Down");
  const settings = { directory: launcher.directory, node: "n3", workingDirectory: sandbox.directory, listen: null };
  const other = sandbox.run(process.execPath, [
    "--import",
    new URL("./support/other-build.ts", import.meta.url).href,
    "--disable-warning=ExperimentalWarning",
    join(ROOT, "src", "api", "node-process.ts"),
    JSON.stringify({ ...settings, endWithParent: false }),
  ]);
  const otherBuild = build.replace("source", "other");
  const answers = async (): Promise<number | undefined> => {
    const { state, information } = await launcher.node("n3");
    return state === "Up" && information?.build === otherBuild ? information.processId : undefined;
  };
  const otherId = await until("n3 runs the other build", answers);
  assert.ok((await launcher.muster("node", "list")).stdout.includes(otherBuild));

  // After the first difference it returns with the state of the others. After the second it stays out.
  for (let round = 0; round < 2; round++) {
    await until("n3 is a member", answers);
    await launcher.muster("role", "restart", "sleep");
    await until("n3 has left", async () => {
      const { stdout } = await launcher.muster("events");
      return stdout.split("n3 dropped out of the cluster: its state differs").length > round + 1;
    });
  }
  for (const node of ["n1", "n2", "n3"]) {
    const path = node === "n3" ? "/v1/cluster" : "/v1/nodes/n3";
    await until(`${node} names both builds`, async () => {
      const answer = await launcher.client(node).get(path).then(JSON.stringify, String);
      return [own, otherBuild].every((one) => answer.includes(`runs build ${one}`));
    });
  }
  kill(otherId, "SIGTERM");
  await other;
  assert.equal(await launcher.interrupt(), 0);
  await sandbox.assertNothingLeft();
});
