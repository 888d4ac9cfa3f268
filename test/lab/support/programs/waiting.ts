import { createConnection } from "node:net";
import { nowMs } from "../clock.ts";

/**
 * Clients that have sent their request and wait for the answer, which never comes: a line without its end, for a server
 * of HTTP as well. ADDRESS PORT COUNT
 *
 * It prints how many there are, and of each when it stopped waiting and how.
 */
const [host = "", port = "", count = ""] = process.argv.slice(2);
const AGAIN_MS = 200;
let waiting = 0;
for (let number = 0; number < Number(count); number++) begin();

/** Retry like a real client if the connection fails while the role is moving. */
function begin(): void {
  const socket = createConnection({ host, port: Number(port) });
  let how = "end";
  let isWaiting = false;
  socket.once("connect", () => {
    isWaiting = true;
    socket.write("G");
    if (++waiting === Number(count)) console.log(JSON.stringify({ waiting }));
  });
  socket.on("error", (error: NodeJS.ErrnoException) => {
    how = error.code ?? error.message;
  });
  socket.once("close", () => {
    if (isWaiting) console.log(JSON.stringify({ endedMs: nowMs(), how }));
    else setTimeout(begin, AGAIN_MS);
  });
}
