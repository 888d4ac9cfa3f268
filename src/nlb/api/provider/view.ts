import type { Read } from "../../../cim/schema/definition.ts";
import type { HostView, NlbStatus } from "../../host/facade.ts";
import type { BalancedHost } from "../../host/files.ts";

/** The data source of the load balancing classes. Settings and rules are those of the host that answers. */
export interface View {
  readonly status: NlbStatus;
  readonly configuration: BalancedHost;
}

export interface NodeView extends View {
  readonly host: HostView;
}

export async function inspect(read: Read): Promise<View> {
  return { status: await read<NlbStatus>("/status"), configuration: await read<BalancedHost>("/configuration") };
}

/** Windows names hosts by the address of the cluster and their number. */
export function nameOf({ status }: View, host = status.self): string {
  return `${status.cluster.primaryAddress}:${host}`;
}

/** Changes from management tools take effect at once. */
export const loadAllSettings = {
  name: "LoadAllSettings",
  about: "Not needed: what is changed is in force at once.",
  parameters: [],
  returns: () => 1_000,
} as const;
