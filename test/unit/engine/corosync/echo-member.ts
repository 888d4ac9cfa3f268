import { createInterface } from "node:readline";
import { copyMessage, CpgConnection } from "../../../../src/engine/corosync/cpg.ts";
import { openLeaseChannel } from "../../../../src/engine/corosync/lease-channel.ts";
import { pause } from "./process.ts";

/** A process in the group of the lease, driven by lines of JSON (process.ts). It tells each message that it hears. */

const GROUP = "lease";
const hear = (bytes: Uint8Array): void => console.log(JSON.stringify({ event: Buffer.from(bytes).toString() }));
const send = JSON.parse(process.argv[2]!) === "libcpg" ? await throughLibrary() : await throughChannel();
createInterface({ input: process.stdin }).on("line", (line) => {
  send(Buffer.from((JSON.parse(line) as { text: string }).text));
});

async function throughChannel(): Promise<(bytes: Buffer) => void> {
  const channel = openLeaseChannel({ group: GROUP });
  await channel.prepare();
  channel.start(hear);
  return (bytes) => channel.send(bytes);
}

/** As the releases before did it. */
async function throughLibrary(): Promise<(bytes: Buffer) => void> {
  for (; ; await pause(100)) {
    let group: CpgConnection | undefined;
    try {
      group = CpgConnection.connect({
        onMessage(_node, _process, source, length) {
          const bytes = Buffer.alloc(length);
          copyMessage(bytes, source, length);
          hear(bytes);
        },
        onChange: () => undefined,
        onRound: () => undefined,
        onLost: () => undefined,
      });
      group.join(GROUP);
      return (bytes) => void group!.multicast(bytes);
    } catch {
      group?.close();
    }
  }
}
