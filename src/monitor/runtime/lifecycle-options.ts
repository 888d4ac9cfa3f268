import type { ResourceWarning } from "../../model/inputs.ts";
import type { ProviderRecord, ResourceRecord } from "../../model/objects.ts";
import type { InstanceInfo } from "../contract.ts";
import type { Guard } from "../processes/guard.ts";
import type { Failure, Receiving, ResourceType } from "../resource-type.ts";
import type { CallNotes } from "./call-record.ts";
import type { FreezeWatch } from "./freeze-watch.ts";
import type { OwnedAddresses } from "./owned-addresses.ts";
import type { ContextOptions } from "./resource-context.ts";

/** All that one lifecycle of a resource needs from its order, its monitor and its runner. */
export interface IncarnationOptions extends ContextOptions {
  readonly type: ResourceType;
  readonly resource: ResourceRecord;
  /** The resource's dependencies when the order was given. */
  readonly providers: readonly ProviderRecord[];
  /** The value of %ADDRESS%; absent = it depends on no address. */
  readonly address?: string | undefined;
  readonly instance: InstanceInfo | null;
  /** The incoming migration; null = it is not the target of a migration. */
  readonly incoming: Receiving | null;
  readonly reason: string;
  readonly guard: Guard;
  /** The freeze watch; null = its programs are never frozen. */
  readonly freezeWatch: FreezeWatch | null;
  readonly addresses: OwnedAddresses;
  readonly notes: CallNotes;
  /**
   * Why it may not start, or no longer; null = it may. Asked last thing before the type is called, and before each
   * program. The age of the order counts only until the type is called; after that, the node's permit decides.
   */
  readonly refusal: (hasBegun: boolean) => string | null;
  /** Noticed by an event or a poll. At most once. */
  readonly onFailure: (failure: Failure) => void;
  /** Something went wrong, and it keeps running. */
  readonly onWarning: (warning: Omit<ResourceWarning, "number">) => void;
  /** Why it is not online yet; the same may be reported repeatedly. */
  readonly onWaiting: (reason: string) => void;
  /** The resource should have stopped, but something of it is still there; repeated every few seconds. */
  readonly onLingering: (problem: string) => void;
  readonly onDeadlock: (entry: string, limitMs: number) => void;
}
