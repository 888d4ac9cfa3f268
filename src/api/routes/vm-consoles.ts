import { once } from "node:events";
import { createConnection } from "node:net";
import { pipeline } from "node:stream";
import type { Duplex } from "node:stream";
import * as Type from "typebox";
import { describeVm } from "../../core/index.ts";
import { MusterError } from "../../model/errors.ts";
import { muster } from "../../model/text/quote.ts";
import { consolePath } from "../../model/vms/paths.ts";
import { CONSOLE_KINDS } from "../../model/vms/requests.ts";
import type { ConsoleKind } from "../../model/vms/requests.ts";
import { vmSockets } from "../../model/vms/spec.ts";
import { failures } from "../../platform/http/answers.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { choice } from "../../platform/http/schemas.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { refused } from "../procedures/vms/nodes.ts";
import { NameSchema } from "../schemas/common.ts";
import { acceptWebSocket, handshakeOf, Relayed, relayWebSocket } from "./web-sockets.ts";

/** The consoles of virtual machines. QEMU has them on Unix sockets that only root can open, and on no port. */

const CONSOLES_MAX = 64;
/** The operator of one role must not take the consoles of all others. */
const OF_ONE_VM_MAX = 8;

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
        querystring: Type.Object({ relayed: Relayed }),
        response: failures,
      },
    },
    async (request, reply) => {
      const head = handshakeOf(request);
      const { group, kind } = request.params;
      const isRelayed = request.query.relayed === "true";
      const guest = await consoles.open(group, kind, isRelayed);
      const what = `${muster`vm console ${group}`}${kind === "vnc" ? " --vnc" : ""}`;
      const client = acceptWebSocket(facade, reply, { head, group, what });
      if (client === null) return void guest.destroy();
      client.on("close", () => guest.destroy());
      pipeline(client, guest, client, () => undefined);
    },
  );
}

/** The open connections to guests. */
class Consoles {
  readonly #facade: ServiceFacade;
  readonly #token: () => string;
  /** The open consoles, each with the name of its VM and the path of its local socket, if it has one. */
  readonly #open = new Map<Duplex, { readonly name: string; readonly path: string | null }>();

  constructor(facade: ServiceFacade, token: () => string) {
    this.#facade = facade;
    this.#token = token;
  }

  /** @throws MusterError */
  async open(group: string, kind: ConsoleKind, isRelayed: boolean): Promise<Duplex> {
    const { name, resource, state, ownerNode, hardware } = describeVm(this.#facade.state(), group);
    if (state === "Offline" || state === "Failed" || ownerNode === null || hardware === null)
      throw refused(`'${name}' is not running`, muster`vm start ${name}`);
    this.#requireRoom(name);
    if (ownerNode !== this.#facade.nodeName) {
      if (isRelayed) throw new MusterError("MUSTER_RESOURCE_NOT_ONLINE", { name: resource });
      return this.#keep(
        await relayWebSocket(this.#facade, this.#token, ownerNode, consolePath(name, kind)),
        name,
        null,
      );
    }
    const path = vmSockets(hardware.uuid)[kind];
    // QEMU would accept a second client of the serial port, and never answer it.
    if (kind === "serial" && [...this.#open.values()].some((one) => one.path === path))
      throw refused(`The serial console of '${name}' is in use`, muster`events --role ${name} --level audit`);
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
}
