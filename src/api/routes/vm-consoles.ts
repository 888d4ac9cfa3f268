import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createConnection } from "node:net";
import { pipeline } from "node:stream";
import type { Duplex } from "node:stream";
import type { FastifyRequest } from "fastify";
import * as Type from "typebox";
import { ApiClient } from "../../client/api-client.ts";
import { consolePath } from "../../client/vms.ts";
import { acceptOf, WebSocketStream } from "../../client/websocket.ts";
import { describeVm, describeNode, reachableAddress } from "../../core/index.ts";
import { askedText } from "../../model/asked.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { quoteWord } from "../../model/text/quote.ts";
import { CONSOLE_KINDS } from "../../model/vms/requests.ts";
import type { ConsoleKind } from "../../model/vms/requests.ts";
import { vmSockets } from "../../model/vms/spec.ts";
import { failures } from "../../platform/http/answers.ts";
import { isAllowedNow } from "../../platform/http/event-stream.ts";
import { addressOf } from "../../platform/http/http-server.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { choice } from "../../platform/http/schemas.ts";
import { isUpgrade } from "../../platform/http/upgrades.ts";
import { fingerprint } from "../../platform/security/certificates.ts";
import { clusterPaths } from "../../service/directory/cluster-files.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { apiUrl } from "../console-addresses.ts";
import { refused } from "../procedures/vms/nodes.ts";
import { NameSchema } from "../schemas/common.ts";

/** The consoles of virtual machines. QEMU has them on Unix sockets that only root can open, and on no port. */

const CONSOLES_MAX = 64;
/** The operator of one role must not take the consoles of all others. */
const OF_ONE_VM_MAX = 8;
const CHECK_MS = 2_000;

/** @param token the root token, with which this node relays a console from the VM's node */
export function vmConsoleRoutes(server: ApiServer, facade: ServiceFacade, token: () => string): void {
  const consoles = new Consoles(facade, token);
  server.addHook("preClose", async () => consoles.close());
  server.get(
    "/machines/:group/console/:kind",
    {
      // The rights for the role in the path are checked, and again while the console is open.
      config: { needs: "Operate" },
      schema: {
        operationId: "vmConsole",
        tags: ["vm"],
        summary: "A WebSocket with the bytes of the machine's serial port, or with VNC, from whichever node runs it",
        params: Type.Object({ group: NameSchema, kind: choice(CONSOLE_KINDS) }),
        querystring: Type.Object({ relayed: Type.Optional(choice(["true"], "Set by a node: do not relay it again.")) }),
        response: failures,
      },
    },
    async (request, reply) => {
      const head = handshakeOf(request);
      const { group, kind } = request.params;
      const isRelayed = request.query.relayed === "true";
      const guest = await consoles.open(group, kind, isRelayed);
      reply.hijack();
      const { socket } = request;
      if (socket.destroyed) return void guest.destroy();
      const who = request.caller?.name ?? "root";
      const from = addressOf(request) ?? facade.nodeName;
      const what = `muster vm console ${quoteWord(group)}${kind === "vnc" ? " --vnc" : ""}`;
      facade.history.events.own("Asked", askedText({ who, from, what, refusal: null }), { group });
      socket.setNoDelay().write(head);
      const client = new WebSocketStream(socket, "server");
      const check = setInterval(() => isAllowedNow(reply.raw) || client.destroy(), CHECK_MS);
      client.on("close", () => (clearInterval(check), guest.destroy()));
      pipeline(client, guest, client, () => undefined);
    },
  );
}

/** The answer that accepts the WebSocket. @throws MusterError unless it is one, from no other site */
function handshakeOf({ raw, headers }: FastifyRequest): string {
  const { origin, host, "sec-websocket-key": key, "sec-websocket-protocol": protocols = "" } = headers;
  if (!isUpgrade(raw) || key === undefined || headers["sec-websocket-version"] !== "13")
    throw invalid("Upgrade", "this path needs a WebSocket of version 13");
  // A browser lets any page open a WebSocket, with the user's cookies and certificate.
  if (origin !== undefined && URL.parse(origin)?.host !== host)
    throw new MusterError("MUSTER_OTHER_SITE", { site: origin });
  return [
    "HTTP/1.1 101 Switching Protocols",
    "Upgrade: websocket",
    "Connection: Upgrade",
    `Sec-WebSocket-Accept: ${acceptOf(key)}`,
    // Older releases of noVNC ask for it.
    ...(protocols.split(/\s*,\s*/).includes("binary") ? ["Sec-WebSocket-Protocol: binary"] : []),
    "\r\n",
  ].join("\r\n");
}

/** The open connections to guests. */
class Consoles {
  readonly #facade: ServiceFacade;
  readonly #token: () => string;
  /** With the name of the machine, and the path of a local socket. */
  readonly #open = new Map<Duplex, { readonly name: string; readonly path: string | null }>();

  constructor(facade: ServiceFacade, token: () => string) {
    this.#facade = facade;
    this.#token = token;
  }

  /** @throws MusterError */
  async open(group: string, kind: ConsoleKind, isRelayed: boolean): Promise<Duplex> {
    const { name, resource, state, ownerNode, hardware } = describeVm(this.#facade.state(), group);
    if (state === "Offline" || state === "Failed" || ownerNode === null || hardware === null)
      throw refused(`'${name}' is not running`, `muster vm start ${quoteWord(name)}`);
    this.#requireRoom(name);
    if (ownerNode !== this.#facade.nodeName) {
      if (isRelayed) throw new MusterError("MUSTER_RESOURCE_NOT_ONLINE", { name: resource });
      return this.#keep(await this.#relay(ownerNode, consolePath(name, kind)), name, null);
    }
    const path = vmSockets(hardware.uuid)[kind];
    // QEMU would accept a second client of the serial port, and never answer it.
    if (kind === "serial" && [...this.#open.values()].some((one) => one.path === path))
      throw refused(
        `The serial console of '${name}' is in use`,
        `muster events --role ${quoteWord(name)} --level audit`,
      );
    const socket = this.#keep(createConnection(path), name, path);
    await once(socket, "connect").catch(() => {
      throw new MusterError("MUSTER_RESOURCE_NOT_ONLINE", { name: resource });
    });
    return socket;
  }

  close(): void {
    for (const stream of this.#open.keys()) stream.destroy();
  }

  #requireRoom(name: string): void {
    if (this.#open.size >= CONSOLES_MAX)
      throw new MusterError("MUSTER_BUSY", { what: "The list of consoles", limit: CONSOLES_MAX });
    if ([...this.#open.values()].filter((one) => one.name === name).length >= OF_ONE_VM_MAX)
      throw new MusterError("MUSTER_BUSY", { what: `The list of consoles of '${name}'`, limit: OF_ONE_VM_MAX });
  }

  #keep(stream: Duplex, name: string, path: string | null): Duplex {
    this.#open.set(stream, { name, path });
    return stream.on("error", () => stream.destroy()).on("close", () => this.#open.delete(stream));
  }

  #relay(node: string, path: string): Promise<Duplex> {
    const { directory, configuration } = this.#facade;
    const query = { relayed: "true" };
    if (configuration.host === undefined)
      return new ApiClient({ socket: clusterPaths.socket(directory, node) }).webSocket(path, query);
    const state = this.#facade.state();
    const address = reachableAddress(state, configuration.host.id, describeNode(state, node).id);
    if (address === null) throw refused(`${node} has no address`, `muster why ${quoteWord(node)}`);
    const url = apiUrl(address, configuration.host.apiPort);
    const trust = { fingerprint: fingerprint(readFileSync(clusterPaths.authority(directory))) };
    return new ApiClient({ url, token: this.#token(), trust }).webSocket(path, query);
  }
}
