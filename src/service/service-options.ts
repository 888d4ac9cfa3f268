import type { AlertSenderOptions } from "./alerts/sender.ts";
import type { Controller } from "./controllers/contract.ts";
import type { ClusterConfiguration } from "./directory/cluster-files.ts";
import type { ServiceFacade } from "./facade.ts";

export interface ServiceOptions {
  readonly directory: string;
  readonly configuration: ClusterConfiguration;
  readonly node: string;
  /** Where roles run that name no directory. */
  readonly workingDirectory: string;
  /**
   * How it starts (Windows: forced start): "force" = its first incarnation forms alone, "prevent" = it only joins,
   * until it has been in a view.
   */
  readonly start?: "force" | "prevent";
  readonly log: (line: string) => void;
  /** An administrator has taken this node out of the cluster: it is to go when its roles have left. */
  readonly onEvicted?: () => void;
  readonly indicationOf?: AlertSenderOptions["indicationOf"];
  /** The background tasks that need the API. */
  readonly tasksOfApi?: (facade: ServiceFacade) => readonly Controller[];
}
