import assert from "node:assert/strict";
import { test } from "node:test";
import { sessionsOf } from "../../../src/drivers/file-servers/sessions.ts";

test("a client that connects to a share many times does not multiply its open files", () => {
  const COUNT = 300;
  const server_id = { pid: "7", vnn: "0" };
  const many = (entry: (at: number) => object): object =>
    Object.fromEntries(Array.from({ length: COUNT }, (_, at) => [at, entry(at)]));
  const opens = { 1: { server_id, access_mask: { hex: "0x2" }, sharemode: { hex: "0x0" } } };
  const status = {
    sessions: many(() => ({ server_id, uid: 1, username: "bob", remote_machine: "192.0.2.1" })),
    tcons: many((at) => ({ server_id, service: "docs", session_id: String(at) })),
    open_files: many((at) => ({ service_path: "/srv", filename: String(at), opens })),
  };
  const sessions = sessionsOf(
    status,
    () => "/srv",
    () => true,
  );
  assert.deepEqual(
    sessions.map(({ user, files }) => [user, files.length]),
    [["bob", COUNT]],
  );
  assert.deepEqual(sessions[0]!.files[1], { path: "/srv/1", isWriting: true, isExclusive: true });
});
