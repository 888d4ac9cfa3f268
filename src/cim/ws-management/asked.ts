import type { Provider } from "../core/provider.ts";
import type { Namespace } from "../schema/definition.ts";
import type { Message } from "./decode.ts";
import type { Naming } from "./encode.ts";
import type { Lists } from "./lists.ts";

export interface Surroundings {
  readonly provider: Provider;
  readonly lists: Lists;
  /** URL at which the client has found this server. */
  readonly address: string;
  /** Monotonic time. */
  readonly nowMs: () => number;
  readonly sleepMs: (ms: number) => Promise<void>;
  readonly newId: () => string;
}

/** The context of an operation. */
export interface Asked extends Surroundings {
  readonly message: Message;
  readonly namespace: Namespace;
  /** "*" = all classes. */
  readonly className: string;
  readonly naming: Naming;
}
