import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { LabHost } from "../../src/lab/lab.ts";
import { VIOLATION_MARKER } from "../support/safety.ts";
import { Bystanders } from "./support/bystanders.ts";
import { LabCluster } from "./support/cluster.ts";
import { SERVICE_PATTERN, checkExits, expectExit } from "./support/exits.ts";
import { withLab } from "./support/with-lab.ts";

/** The checks that every lab test gets must fire, and print the marker that forbids a second attempt. */

/** Keeps what the body prints from the runner, which would fail this suite for it. */
async function printedBy(context: TestContext, body: () => Promise<void>): Promise<string> {
  const write = context.mock.method(process.stderr, "write", () => true);
  await body().finally(() => write.mock.restore());
  return write.mock.calls.map((call) => String(call.arguments[0])).join("");
}

/** Behind the back of the lab, as the kernel does when memory is short. */
async function crash(host: LabHost): Promise<void> {
  const endpoint = readFileSync(join(host.stateDirectory, "nodes", host.name, "endpoint.json"), "utf8");
  await host.run(["sh", "-c", `kill -KILL ${(JSON.parse(endpoint) as { readonly processId: number }).processId}`]);
}

test("a service that exits unasked fails a test whose body has passed", async (context) => {
  let hasPassed = false;
  const body = (): Promise<void> =>
    withLab({ hosts: 1 }, async (lab) => {
      const [cluster, n1] = [await LabCluster.create(lab), lab.host("n1")];
      const untilGone = (): Promise<void> => cluster.until("it is gone", async () => !n1.processId(SERVICE_PATTERN));
      const asked = [
        () => cluster.muster("n1", "node", "stop"),
        () => lab.kill("n1", SERVICE_PATTERN),
        () => lab.powerOff("n1").then(() => lab.powerOn("n1")),
        () => (expectExit(n1), crash(n1)),
      ];
      for (const ask of asked) {
        checkExits(lab);
        await ask();
        await untilGone();
        await cluster.muster("n1", "node", "start");
      }
      checkExits(lab);
      const events = JSON.stringify(await cluster.muster("n1", "events", "--json"));
      const reasons = events.match(/(?<=had exited unexpectedly: )\w+ \w+ \w+/g);
      assert.deepEqual(reasons?.slice(-2), ["the machine restarted", "it got SIGKILL"]);
      await crash(n1);
      await cluster.until("its exit is recorded", async () => !n1.processId("MUSTER_RUN"));
      hasPassed = true;
    });
  const printed = await printedBy(context, () =>
    assert.rejects(body(), /unasked exit: the service of n1.*reason: it got SIGKILL/),
  );
  assert.ok(hasPassed, printed);
  assert.ok(printed.includes(`${VIOLATION_MARKER}: unasked exit`), printed);
});

test("a program that exits on a node that no fault touched is a violation", (context) =>
  withLab({ hosts: 3 }, async (lab) => {
    const bystanders = new Bystanders(lab);
    // No stall of the machine excuses anything with this token.
    const options = { nodes: ["n1", "n2", "n3"], tokenMs: Number.POSITIVE_INFINITY, diagnostic: assert.fail };
    const exitsOnN1 = async (fault: () => Promise<void>): Promise<void> => {
      const program = lab.host("n1").spawn(["sh", "-c", "echo; read line", "programs/process-role.ts"]);
      await once(program.stdout!, "data");
      await bystanders.during(options, async () => {
        await fault();
        program.stdin!.end();
        await once(program, "exit");
      });
    };
    await exitsOnN1(() => lab.cut("n2", { from: "n1" }));
    await exitsOnN1(() => lab.pause("n1").then(() => lab.resume("n1")));
    await exitsOnN1(() => lab.cut("n2").then(() => lab.cut("n3")));
    const printed = await printedBy(context, () =>
      assert.rejects(
        exitsOnN1(() => lab.powerOff("n2")),
        /process-role on n1 exited, but faults touched only \[n2\]/,
      ),
    );
    assert.ok(printed.includes(`${VIOLATION_MARKER}: untouched role restarted`), printed);
  }));
