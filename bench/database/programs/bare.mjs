import { createSocket } from "node:dgram";
import { constants, openSync, writeSync } from "node:fs";
import { createServer } from "node:http";

/**
 * The least that three processes of Node can do for an update: the first takes it over HTTP and sends it to the others,
 * all write it to their disks, and it is answered when two have. It has no checks, no encryption, no database and no
 * threads, and survives no fault: it shows what the machine and Node allow. FILE [SOCKET OTHER_ADDRESS...]
 */
const [path, socketPath, ...others] = process.argv.slice(2);
const PORT = 2_390;
const FILE_BYTES = 4 * 1024 * 1024;

const file = openSync(path, constants.O_CREAT | constants.O_WRONLY | constants.O_DSYNC);
// A file that does not grow is synced faster.
writeSync(file, Buffer.alloc(FILE_BYTES));
let position = 0;
const socket = createSocket("udp4").bind(PORT);

function store(message) {
  if (position + message.length > FILE_BYTES) position = 0;
  position += writeSync(file, message, 0, message.length, position);
}

let round = 0;
let waiting = [];
let sent = [];

function sendWaiting() {
  if (sent.length > 0 || waiting.length === 0) return;
  [sent, waiting] = [waiting, []];
  const message = Buffer.from(JSON.stringify({ round: ++round, updates: sent.map(({ update }) => update) }));
  for (const address of others) socket.send(message, PORT, address);
  // After the datagrams have left, and before any answer to them is read.
  process.nextTick(store, message);
}

if (socketPath === undefined) {
  socket.on("message", (message, { address }) => {
    store(message);
    socket.send(String(JSON.parse(message).round), PORT, address);
  });
} else {
  socket.on("message", (message) => {
    if (Number(message) !== round) return;
    for (const { response } of sent.splice(0)) response.end('{"done":true}');
    setImmediate(sendWaiting);
  });
  createServer((request, response) => {
    let body = "";
    request.on("data", (piece) => (body += piece));
    request.on("end", () => {
      if (waiting.push({ update: JSON.parse(body), response }) === 1) setImmediate(sendWaiting);
    });
  }).listen(socketPath);
}
socket.on("listening", () => process.stdout.write("ready\n"));
