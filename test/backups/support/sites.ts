import assert from "node:assert/strict";
import type { Lab } from "../../../src/lab/lab.ts";
import type { StandbyView } from "../../../src/model/standby/pairing.ts";
import { LabCluster } from "../../lab/support/cluster.ts";
import { until } from "../../support/until.ts";
import { Backups } from "./backups.ts";
import type { Target } from "./targets.ts";

/** The roles have the addresses .64 to .79 at the first site, and .80 to .95 at the second. */
export const MAP = "--map 10.77.0.64/28=10.77.0.80/28";

/** One of the two clusters in a lab. */
export class Site extends Backups {
  static async create(lab: Lab, target: Target, name: string, nodes: readonly string[]): Promise<Site> {
    const site = new Site(await LabCluster.create(lab, { nodes }), target, nodes[0]!);
    await site.muster(`cluster rename ${name}`);
    return site;
  }

  standby(): Promise<StandbyView> {
    return this.ask<StandbyView>("/v1/standby");
  }

  async untilStandby(what: string, isTrue: (view: StandbyView) => boolean, limitMs?: number): Promise<StandbyView> {
    let view: StandbyView | undefined;
    await until(
      () => `${this.node}: ${what}: ${JSON.stringify(view, null, 1)}`,
      async () => isTrue((view = await this.standby())),
      { everyMs: 500, ignoresErrors: true, ...(limitMs && { limitMs }) },
    );
    return view!;
  }

  /** Until this site shows these roles as ready, with data from after this time. */
  untilReady(roles: readonly string[], sinceWallMs = 0, limitMs?: number): Promise<StandbyView> {
    const isReady = ({ isCurrent, dataAtWallMs, lacks }: StandbyView["roles"][number]): boolean =>
      lacks.length === 0 && (isCurrent || (dataAtWallMs ?? -1) >= sinceWallMs);
    return this.untilStandby(
      `the standby is ready for ${roles.join(", ")}`,
      (view) => view.roles.map(({ role }) => role).join() === roles.toSorted().join() && view.roles.every(isReady),
      limitMs,
    );
  }

  async token(): Promise<string> {
    const { token } = JSON.parse(await this.muster("standby token --json").then((text) => /\{[^]*\}/.exec(text)![0]));
    assert.match(token, /^muster-standby-1\./);
    return token;
  }
}
