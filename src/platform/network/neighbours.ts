import { openPacketSocket } from "./duplicates.ts";
import { ArpOperation, arpProbe, decodeArp } from "./frames.ts";

/**
 * Asks for these IPv4 addresses with ARP probes, for which the adapter needs no address.
 *
 * @param own hardware address of the adapter
 * @returns those that have answered within the limit
 * @throws MusterError MUSTER_NEEDS_CAPABILITY, MUSTER_ADDRESS_LOST; SystemCallError when the adapter refuses to send
 */
export async function whoAnswers(
  adapter: string,
  own: string,
  addresses: readonly string[],
  limitMs: number,
): Promise<string[]> {
  const socket = openPacketSocket(adapter);
  const answered = new Set<string>();
  const over = Promise.withResolvers<void>();
  const timer = setTimeout(over.resolve, limitMs);
  try {
    socket.listen((bytes) => {
      const frame = decodeArp(bytes);
      // An adapter that cannot send still receives the requests of others, so only a reply to it counts.
      if (frame?.operation !== ArpOperation.reply || frame.targetHardware !== own) return;
      if (addresses.includes(frame.sender) && answered.add(frame.sender).size === addresses.length) over.resolve();
    }, over.reject);
    for (const address of addresses) socket.send(arpProbe(own, address));
    await over.promise;
    return [...answered];
  } finally {
    clearTimeout(timer);
    socket.closeAside();
  }
}
