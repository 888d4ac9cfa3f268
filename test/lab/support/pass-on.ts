import { connect, createServer } from "node:net";
import type { ListenOptions, NetConnectOpts, Server } from "node:net";

/** What comes here goes there: hosts of a lab share only files with this machine, and a socket is one. */
export async function passOn(here: ListenOptions, there: NetConnectOpts): Promise<Server> {
  const server = createServer((from) => {
    const to = connect(there);
    for (const [one, other] of [
      [from, to],
      [to, from],
    ] as const)
      one
        .on("error", () => other.destroy())
        .on("close", () => other.destroy())
        .pipe(other);
  });
  await new Promise<void>((resolve) => server.listen(here, resolve));
  return server;
}
