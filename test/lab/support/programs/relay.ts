import { passOn } from "../pass-on.ts";

/**
 * What comes to a port of a host goes to a socket in the file system, which a process outside of the lab serves.
 * ADDRESS PORT SOCKET
 */
const [address = "", port = "", path = ""] = process.argv.slice(2);

await passOn({ host: address, port: Number(port) }, { path });
