import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { exchangeLines } from "../../../src/platform/http/line-exchange.ts";
import { PATIENCE_MS } from "../../support/patience.ts";

test("after a line that came while another was answered, more are read", { timeout: PATIENCE_MS }, async (context) => {
  const server = createServer((asked, response) => {
    const paused = once(asked, "pause");
    exchangeLines(asked, response, (line) => paused.then(() => Number(line)));
  }).listen(0, "127.0.0.1");
  context.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const call = request({ host: "127.0.0.1", port: (server.address() as AddressInfo).port, method: "POST" });
  call.on("error", () => undefined);
  call.write("1\n");
  // Lines that are written together would arrive as one piece. The headers come when the first has been sent.
  const [response] = await once(call, "response");
  call.write("2\n");
  let answers = "";
  for await (const text of response) if ((answers += text) === "1\n2\n") call.end("3\n");
  assert.equal(answers, "1\n2\n3\n");
});
