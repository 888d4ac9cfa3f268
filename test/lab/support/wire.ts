import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { labPaths, readProcess } from "../../../src/lab/record.ts";
import { VOLUME_PORT } from "../../../src/model/storage/volumes.ts";
import { ASK_MS, sh, until } from "../../storage/rounds/commands.ts";

/** What another machine on the nodes' network sees and reaches. */

/** Prints the markers that it has seen, once its input is closed. 33 is SO_RCVBUFFORCE. */
const CAPTURE = `
import select, socket, sys
wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
wire.setsockopt(socket.SOL_SOCKET, 33, 1 << 26)
seen = set()
print("ready", flush=True)
while wire in select.select([wire, sys.stdin], [], [])[0]:
    frame = wire.recv(1 << 17)
    seen.update(marker for marker in sys.argv[1:] if marker.encode() in frame)
print(*seen)`;
/** No node sends from this port. */
const SOURCE_PORT = 9;

/** Those of the markers that pass the lab's switch in plain text while `work` runs. They must have no spaces. */
export async function markersOnSwitch(lab: Lab, markers: readonly string[], work: () => Promise<unknown>) {
  const namespace = `--net=/proc/${readProcess(labPaths.switchProcess(lab.name))!.processId}/ns/net`;
  const capture = spawn("nsenter", [namespace, "python3", "-c", CAPTURE, ...markers], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const lines = createInterface(capture.stdout)[Symbol.asyncIterator]();
  try {
    assert.equal((await lines.next()).value, "ready");
    await work();
  } finally {
    capture.stdin.end();
  }
  const { done, value } = await lines.next();
  assert.ok(!done, "the capture has failed");
  return markers.filter((marker) => value.split(" ").includes(marker));
}

/**
 * The lab's client uses the address of `peer`, and sends `node` a frame of the volume's segment, and a request to
 * connect to a port of DRBD.
 *
 * @returns whether the frame came out of the volume's device, and whether the request passed all of the node's filters
 */
export async function reachedByImpostor(lab: Lab, node: LabHost, peer: LabHost, drbdPort: number) {
  const [to, from] = [node, peer].map(({ addresses }) => addresses[0]!.ipv4);
  const [, device, vni] = /^\d+: ([^:@]+).*?vxlan id (\d+)/s.exec(await sh(node, "ip -details link show type vxlan"))!;
  const chains = [
    ["inet", "frame", "prerouting priority -400", `udp sport ${SOURCE_PORT}`],
    ["inet", "request", "prerouting priority -400", `tcp sport ${SOURCE_PORT}`],
    ["netdev", "volume", `ingress device ${device} priority 0`, "ether type 0x88b5"],
    ["inet", "replica", "input priority 1000", `tcp sport ${SOURCE_PORT}`],
  ] as const;
  for (const [family, name, hook, match] of chains)
    await sh(node, `nft 'table ${family} seen { chain ${name} { type filter hook ${hook}; ${match} counter; }; }'`);
  const frame = `bytes([8, 0, 0, 0]) + (${vni} << 8).to_bytes(4, 'big') + bytes([2] * 12 + [0x88, 0xb5] + [0] * 46)`;
  // Option 19 is IP_TRANSPARENT.
  await sh(
    lab.client,
    `python3 -c "import socket
udp, tcp = socket.socket(type=socket.SOCK_DGRAM), socket.socket()
for one in udp, tcp: one.setsockopt(0, 19, 1); one.bind(('${from}', ${SOURCE_PORT}))
udp.sendto(${frame}, ('${to}', ${VOLUME_PORT}))
tcp.settimeout(0.5); tcp.connect_ex(('${to}', ${drbdPort}))"`,
  );
  const has = async (family: string, chain: string): Promise<boolean> =>
    !(await sh(node, `nft list chain ${family} seen ${chain}`)).includes("packets 0 ");
  await until("both have arrived", async () => (await has("inet", "frame")) && has("inet", "request"));
  const reached = { volume: await has("netdev", "volume"), replica: await has("inet", "replica") };
  await sh(node, "nft delete table inet seen; nft delete table netdev seen");
  return reached;
}

/** Waits until the port filters of these nodes forbid plain storage traffic, or allow it. */
export async function untilStorageIs(state: "encrypted" | "plain", nodes: readonly LabHost[]): Promise<void> {
  for (const node of nodes)
    await until(
      `the storage traffic of ${node.name} is ${state}`,
      async () => {
        const rules = await sh(node, "nft list ruleset");
        return rules.includes('oifname != "muster-wg*"') === (state === "encrypted");
      },
      { everyMs: ASK_MS },
    );
}
