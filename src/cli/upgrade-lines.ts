import type { ClusterView } from "../model/views.ts";

/** An upgrade of Muster that is not finished, with its next step. */
export function upgradeLines({ upgrade }: Pick<ClusterView, "upgrade">): string[] {
  if (upgrade === null) return [];
  return [`UPGRADE: ${upgrade.text}${upgrade.command === null ? "" : `\nNext: ${upgrade.command}`}`];
}
