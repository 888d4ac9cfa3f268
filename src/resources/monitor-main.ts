import { compileAhead } from "../platform/compile-ahead.ts";

/** Where the Resource Monitor's process begins. */
await compileAhead(() => import("./monitor-run.ts"), ["crypto", "dgram", "dns", "fs/promises", "os", "readline"]);
