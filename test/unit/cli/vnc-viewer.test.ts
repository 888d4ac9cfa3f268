import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import { firstOwnConnection } from "../../../src/cli/commands/vms/console.ts";

const NOBODY = 65_534;
const AS_ROOT = { skip: process.getuid!() !== 0 && "only root can connect as another user" };

async function offerScreen(context: TestContext): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  void firstOwnConnection(server).then((viewer) => viewer.end("screen"));
  return (server.address() as AddressInfo).port;
}

async function viewAs(uid: number, port: number): Promise<string> {
  return (await promisify(execFile)("bash", ["-c", `cat < /dev/tcp/127.0.0.1/${port}`], { uid, cwd: "/" })).stdout;
}

test("another user gets no screen, and does not use up the connection", AS_ROOT, async (context) => {
  const port = await offerScreen(context);
  assert.equal(await viewAs(NOBODY, port), "");
  assert.equal(await viewAs(0, port), "screen");
  await assert.rejects(viewAs(0, port), /refused/);
});

test("the user who called sudo gets the screen", AS_ROOT, async (context) => {
  process.env["SUDO_UID"] = String(NOBODY);
  context.after(() => delete process.env["SUDO_UID"]);
  const port = await offerScreen(context);
  assert.equal(await viewAs(NOBODY - 1, port), "");
  assert.equal(await viewAs(NOBODY, port), "screen");
});

test("a viewer with an IPv6 socket is recognized", async (context) => {
  assert.equal(await text(connect(await offerScreen(context), "::ffff:127.0.0.1")), "screen");
});
