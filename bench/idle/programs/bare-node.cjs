const { Worker, isMainThread, workerData } = require("node:worker_threads");

/**
 * The processes, threads and connections to corosync of a node, without a line of Muster in them: the least that this
 * design can cost on Node. All it does is to exchange encrypted datagrams as often as the log and the lease do.
 * Argument: {"peers", "logMs", "leaseMs"}; "embedded" for a node without corosync.
 */
const LOG_PORT = 3344;
const LEASE_PORT = 3345;
const TICK_BYTES = 100;
const TAG_BYTES = 16;
const part = isMainThread ? process.argv[2] : workerData;

setInterval(() => undefined, 3_600_000);
if (part === "database") new (require("node:sqlite").DatabaseSync)(":memory:").exec("CREATE TABLE log (entry)");
else if (part === "engine") connect(2);
else if (!isMainThread) {
  connect(1);
  exchange(part.peers, LEASE_PORT, part.leaseMs);
} else if (part !== "monitor") {
  require("node:child_process").fork(__filename, ["monitor"]);
  require("node:https").createServer().listen(0);
  thread("database");
  if (part !== "embedded") {
    const plan = JSON.parse(part);
    thread("engine");
    thread(plan);
    exchange(plan.peers, LOG_PORT, plan.logMs);
  }
}

function thread(data) {
  return new Worker(__filename, { workerData: data, execArgv: [] });
}

function connect(count) {
  const open = require("koffi").load("libcmap.so.4").func("int cmap_initialize(_Out_ uint64_t *handle)");
  for (let made = 0; made < count; made++) if (open([0]) !== 1) throw new Error("corosync takes no connection");
}

/** All hosts send in the same moment. Nothing here is secret: only what encryption costs is of interest. */
function exchange(peers, port, periodMs) {
  const { createCipheriv, createDecipheriv, createSecretKey } = require("node:crypto");
  const how = ["aes-256-gcm", createSecretKey(Buffer.alloc(32)), Buffer.alloc(12)];
  const socket = require("node:dgram").createSocket({ type: "udp4", lookup: (to, _, done) => done(null, to, 4) });
  socket.on("message", (message) => {
    const decipher = createDecipheriv(...how).setAuthTag(message.subarray(-TAG_BYTES));
    decipher.update(message.subarray(0, -TAG_BYTES));
    decipher.final();
  });
  const send = () => {
    const cipher = createCipheriv(...how);
    const message = Buffer.concat([cipher.update(Buffer.alloc(TICK_BYTES)), cipher.final(), cipher.getAuthTag()]);
    for (const peer of peers) socket.send(message, port, peer);
    setTimeout(send, (Math.round(Date.now() / periodMs) + 1) * periodMs - Date.now());
  };
  socket.bind(port, send);
}
