import { createServer } from "node:http";
import { connect } from "node:net";
import { pipeline } from "node:stream";

/** Runs on the client machine of a lab, and connects a browser outside of it to the lab's addresses. SOCKET */
createServer((_request, response) => response.destroy())
  .on("connect", ({ url }, from) => {
    const { hostname, port } = new URL(`tcp://${url}`);
    const to = connect(Number(port), hostname, () => from.write("HTTP/1.1 200 OK\r\n\r\n"));
    pipeline(from, to, () => from.destroy());
    pipeline(to, from, () => to.destroy());
  })
  .listen(process.argv[2], () => process.stdout.write("listens\n"));
