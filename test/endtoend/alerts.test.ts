import assert from "node:assert/strict";
import { chmodSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { after, test } from "node:test";
import type { ClusterEvent } from "../../src/model/events.ts";
import type { AlertMessage } from "../../src/service/alerts/message.ts";
import { Launcher } from "./support/launcher.ts";
import { kill } from "./support/processes.ts";
import { Sandbox } from "./support/sandbox.ts";
import { until } from "./support/until.ts";

const sandbox = new Sandbox("127.0.28.1");
const receivers: Server[] = [];
after(async () => {
  for (const receiver of receivers) receiver.close();
  await sandbox.dispose();
});

/** Takes what is sent; `answer` may think twice. */
class Receiver {
  readonly messages: AlertMessage[] = [];
  port = 0;
  answer: (message: AlertMessage) => Promise<number> = async () => 200;
  #server: Server | null = null;

  async open(): Promise<void> {
    const server = createServer((request, response) => {
      const parts: Buffer[] = [];
      request.on("data", (part: Buffer) => parts.push(part));
      request.on("end", () => {
        const message = JSON.parse(Buffer.concat(parts).toString()) as AlertMessage;
        assert.equal(request.url, "/a-secret");
        this.messages.push(message);
        void this.answer(message).then((status) => response.writeHead(status).end());
      });
    });
    receivers.push(server);
    this.#server = server;
    await new Promise<void>((resolve) => server.listen(this.port, "127.0.0.1", resolve));
    this.port = (server.address() as AddressInfo).port;
  }

  close(): void {
    this.#server?.close();
    this.#server?.closeAllConnections();
  }

  ids(): string[] {
    return this.messages.map(({ id }) => id);
  }
}

test("each event arrives once, although the receiver is away for a while and who sends is killed", async () => {
  const receiver = new Receiver();
  await receiver.open();
  const launcher = await Launcher.start(sandbox, { options: ["--address", "127.0.28.1", "--port", "18281"] });
  const file = sandbox.path("told");
  const program = sandbox.path("tell");
  writeFileSync(
    program,
    `#!/bin/sh\ntest "$1" = "a word" && { cat; echo "$MUSTER_LEVEL $MUSTER_SENT_BY"; } >> ${file}\n`,
  );
  chmodSync(program, 0o755);

  const address = `http://127.0.0.1:${receiver.port}/a-secret`;
  const added = await launcher.muster("alert", "add", address, "--name", "ops", "--level", "information");
  assert.equal(added.exitCode, 0, added.stderr);
  const directory = ["--directory", launcher.directory];
  const page = await sandbox.muster(["alert", "add", "--level", "error", ...directory, "--", program, "a word"]);
  assert.equal(page.exitCode, 0, page.stderr);
  const list = await launcher.muster("alert", "list");
  assert.match(list.stdout, /ops +http:\/\/127\.0\.0\.1:\d+\/… +information and worse\n/);
  assert.match(list.stdout, /tell +\/.*\/tell … +error and worse\n/);
  assert.doesNotMatch(list.stdout, /secret|a word/);

  for (const phrase of ["events --level audit", "history list", "cluster export"]) {
    const { stdout, stderr } = await launcher.muster(...phrase.split(" "), "--json");
    assert.match(stdout, /ops/, stderr);
    assert.doesNotMatch(stdout, /a-secret/, phrase);
  }

  const tried = await launcher.muster("alert", "test", "ops");
  assert.equal(tried.exitCode, 0, tried.stderr);
  const found = await sandbox.run("grep", ["-rlE", "a-secret|a word", launcher.directory]);
  assert.equal(found.stdout, "", "it lies on a disk as it is");
  const trials = receiver.messages.filter(({ code }) => code === 0);
  assert.deepEqual(trials.map(({ sentBy }) => sentBy).sort(), ["n1", "n2", "n3"]);
  assert.ok(trials.every(({ level, text }) => level === "information" && text.includes("is a test")));
  const { id: beginning } = (await launcher.json<ClusterEvent[]>("events")).findLast(({ text }) =>
    /'tell'/.test(text),
  )!;
  await until("the events so far", () => receiver.ids().includes(beginning));
  receiver.messages.splice(0);

  // The receiver is down while the program of the role is killed a few times.
  receiver.close();
  const running = async (but: number): Promise<{ name: string; processId: number } | undefined> =>
    (await launcher.get<{ name: string; processId: number; state: string }[]>("/v1/resources")).find(
      ({ processId, state }) => state === "Online" && processId !== null && processId !== but,
    );
  let web = await until("its program", () => running(0));
  for (let round = 0; round < 3; round++) {
    kill(web.processId, "SIGKILL");
    web = await until("it to be started again", () => running(web.processId));
  }
  await until("the cluster to say that nobody is told", async () =>
    (await launcher.muster("status")).stdout.includes("cannot send events to alert 'ops': 127.0.0.1:"),
  );
  const status = await launcher.muster("status");
  assert.match(status.stdout, /muster alert test ops/);
  assert.doesNotMatch(status.stdout, /a-secret/);

  // Who sends is killed when its second message has arrived, and before it knows.
  let killed = "";
  receiver.answer = async ({ sentBy, id }) => {
    if (receiver.messages.length !== 2) return 200;
    const { information } = await launcher.node(sentBy);
    killed = id;
    kill(information!.processId, "SIGKILL");
    return 200;
  };
  await receiver.open();
  const known = (): Promise<ClusterEvent[]> => launcher.json<ClusterEvent[]>("events", "--after", beginning);
  await until("another node to go on", () => new Set(receiver.messages.map(({ sentBy }) => sentBy)).size > 1);
  await launcher.healthy();
  const expected = await until("all of it", async () => {
    const events = await known();
    const ofLog = events.filter(({ id }) => !id.startsWith("0."));
    return ofLog.length > 5 && ofLog.every(({ id }) => receiver.ids().includes(id)) && ofLog;
  });
  const again = receiver.ids().filter((id, at, all) => all.indexOf(id) !== at);
  assert.deepEqual(again, [killed], "only what nobody could know to have arrived comes twice");
  const order = [...new Set(receiver.ids())].filter((id) => !id.startsWith("0."));
  assert.deepEqual(
    order.slice(0, expected.length),
    expected.map(({ id }) => id),
  );
  assert.ok(receiver.messages.some(({ resource, next }) => resource === web.name && next !== null));

  const reported = await until(
    "the end of the incidents",
    () => {
      const text = readFileSync(file, "utf8");
      const count = (status: string): number => text.split(`"status":"${status}"`).length - 1;
      return count("resolved") >= 2 && count("resolved") === count("problem") && text;
    },
    { limitMs: 90_000 },
  );
  assert.equal(reported.match(/"status":"problem".*"code":1069/g)?.length, 1, "three crashes are one incident");
  assert.match(reported, /^\{"text":"demo, error: .*\n(error|critical) n[123]\n/);
  assert.equal((reported.match(/"id":/g) ?? []).length, new Set(reported.match(/"id":"[^"]*"/g)).size);

  await launcher.json("alert", "delete", "ops");
  assert.equal(await launcher.interrupt(), 0);
  assert.ok(existsSync(file));
  await sandbox.assertNothingLeft();
});
