import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import type { Member } from "../../drivers/containers/member.ts";
import { portRules, portsTableOf } from "../../drivers/containers/network-rules.ts";
import { forgetUdpFlows, installRules, lacksRules } from "../../drivers/containers/network.ts";
import type { PublishedPort } from "../../model/containers/ports.ts";
import { isLoopback } from "../loopback-claim.ts";

/** The published ports of one container. Errors are clauses. */
export class Publishing {
  readonly #member: Member;
  readonly #ports: readonly PublishedPort[];
  readonly #held: { close(): unknown }[] = [];
  #isPublished = false;

  constructor(member: Member, ports: readonly PublishedPort[]) {
    this.#member = member;
    this.#ports = ports;
  }

  /**
   * Without an address of its role, a rule would take the port from any program of the node, such as sshd. A socket
   * proves that none has it, and keeps it so.
   */
  async reserve(): Promise<void> {
    const { addresses } = this.#member.network;
    if (this.#ports.length > 0 && addresses.some(({ address }) => isLoopback(address)))
      throw new Error("ports cannot be published at a loopback address. Set NodeNetwork=1");
    for (const { protocol, first, last } of addresses.length === 0 ? this.#ports : [])
      for (let port = first; port <= last; port++) {
        const socket =
          protocol === "tcp"
            ? createServer((client) => client.destroy()).listen(port, "0.0.0.0")
            : createSocket("udp4").bind(port);
        this.#held.push(socket.unref());
        await once(socket, "listening").catch(() => {
          throw new Error(`another program of this node has port ${port}. Give its role an address`);
        });
      }
  }

  /** @param processId of the container's first process */
  async begin(processId: number): Promise<void> {
    this.#member.announcePorts(processId, this.#ports);
    await this.publish();
  }

  async publish(): Promise<void> {
    if (this.#ports.length === 0) return;
    const { network, number } = this.#member;
    await installRules(portRules(network, number, this.#ports));
    this.#isPublished = true;
    await forgetUdpFlows(
      network,
      this.#ports.flatMap(({ protocol, first }) => (protocol === "udp" ? first : [])),
    );
  }

  /** Whether another program has removed its rules. */
  get isLost(): boolean {
    return this.#isPublished && lacksRules(portsTableOf(this.#member.network, this.#member.number));
  }

  /** The rules are removed by the container's cleanup. */
  release(): void {
    for (const socket of this.#held.splice(0)) socket.close();
  }
}
