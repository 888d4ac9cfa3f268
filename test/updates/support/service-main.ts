import { rmSync } from "node:fs";
import { createServer } from "node:net";
import { text } from "node:stream/consumers";
import { createUpdatedHost } from "../../../src/drivers/updates/host.ts";
import type { UpdateTask } from "../../../src/model/updates/tasks.ts";

/** Simulates the service inside a test machine: one request for each connection to the socket that is its argument. */

export type Request =
  | { readonly call: "run"; readonly task: UpdateTask; readonly waitMs?: number }
  | { readonly call: "activity" | "pid" }
  | { readonly call: "startMark" | "restart"; readonly kind: "service" | "reboot" };

const host = createUpdatedHost({
  directory: "/var/lib/muster/updating",
  nodeName: "n1",
  clusterId: "c1",
  log: () => {},
});

function answer(request: Request): unknown {
  if (request.call === "run") return host.run(request.task, AbortSignal.timeout(request.waitMs ?? 600_000));
  if ("kind" in request && request.call === "startMark") return host.startMark(request.kind);
  if ("kind" in request) return host.restart(request.kind).catch((error: Error) => error.message);
  return request.call === "pid" ? process.pid : host.activity();
}

rmSync(process.argv[2]!, { force: true });
createServer({ allowHalfOpen: true }, (socket) => {
  socket.on("error", () => {});
  void text(socket.iterator({ destroyOnReturn: false })).then(async (request) =>
    socket.end(JSON.stringify((await answer(JSON.parse(request) as Request)) ?? null)),
  );
}).listen(process.argv[2]!);
