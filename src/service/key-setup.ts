import type { Secrets } from "../platform/security/secrets.ts";
import type { ClusterConfiguration } from "./directory/cluster-files.ts";
import type { NodeKeys } from "./directory/node-keys.ts";
import type { HostEngines } from "./engines/host-engines.ts";
import type { ServiceFacade } from "./facade.ts";
import type { Incarnation } from "./incarnation.ts";
import { askForKeys } from "./peers/key-exchange.ts";
import { KeyKeeper } from "./peers/key-keeper.ts";

interface Parts {
  readonly configuration: ClusterConfiguration;
  readonly keys: NodeKeys;
  readonly secrets: Secrets;
  readonly engine: HostEngines;
  readonly incarnation: () => Incarnation | null;
  readonly log: (line: string) => void;
}

const TIMEOUT_MS = 10_000;

/** Connects the keeper of a machine's keys with the rest of its service. */
export function createKeyKeeper(
  service: Pick<ServiceFacade, "read" | "command">,
  { configuration: { clusterId, host }, incarnation, ...parts }: Parts,
): KeyKeeper {
  const { id, node: name, apiPort } = host!;
  return new KeyKeeper({
    ...parts,
    self: { id, name },
    clusterId,
    ask: (peer, limitMs) => askForKeys(peer, apiPort, parts.keys.identity, limitMs),
    state: () => incarnation()?.node.stateMachine.state ?? null,
    isActive: () => incarnation()?.node.replica.status.phase === "active",
    read: () => service.read(TIMEOUT_MS),
    record: (step) => service.command({ verb: "keys.record", step }, TIMEOUT_MS),
    resealFiles: async () => incarnation()?.files.verify(),
  });
}
