import { hostAdapters } from "./adapters.ts";
import type { Adapter } from "./adapters.ts";
import { listenToGroups } from "./netlink-groups.ts";
import { WATCHED_GROUPS } from "./netlink-messages.ts";
import type { KernelSocket } from "./sockets.ts";

/** RTMGRP_IPV4_ROUTE */
const ROUTES = 0x40;

/**
 * The adapters of this machine, read again only after the kernel has reported a change of a link, an address or a
 * route. It stops listening at the first one, so a router whose routes change all the time does not keep it busy.
 */
export class KeptAdapters {
  #socket: KernelSocket | null = null;
  #adapters: readonly Adapter[] | null = null;

  /** @throws SystemCallError when the kernel cannot be listened to */
  read(): readonly Adapter[] {
    const forget = (): void => this.forget();
    // Listening comes first: a change while they are read must not be missed.
    this.#socket ??= listenToGroups(WATCHED_GROUPS | ROUTES, forget, forget);
    return (this.#adapters ??= hostAdapters.adapters());
  }

  /** Must also be called before the thread exits. */
  forget(): void {
    this.#socket?.close();
    this.#socket = null;
    this.#adapters = null;
  }
}
