import { get } from "node:http";

/** Change subscribers in one process: `listeners.ts SOCKET COUNT`. Reports when all are connected. */

const [, , socketPath = "", count = "0"] = process.argv;
let open = 0;
for (let number = 0; number < Number(count); number++)
  get({ socketPath, path: "/v1/changes", agent: false }, (response) => {
    response.once("data", () => {
      if (++open === Number(count)) process.send!("all of them");
    });
    response.resume();
  });
process.once("disconnect", () => process.exit());
