import type { Lab, LabHost } from "../../src/lab/lab.ts";
import type { Profile } from "../../src/model/heartbeat.ts";
import { LabCluster } from "../../test/lab/support/cluster.ts";
import { Patroni, STORAGE } from "../../test/postgresql/support/patroni.ts";
import { ADDRESS, PROGRAMS, ROLE } from "../../test/postgresql/support/site.ts";
import { ask, sh } from "../../test/storage/rounds/commands.ts";

/** Both run a primary and two synchronous replicas with the same programs, with TLS and checksums. */

export interface Contender {
  readonly name: string;
  start(lab: Lab): Promise<Servers>;
}

export interface Servers {
  /** All at which the primary may be. */
  readonly addresses: readonly string[];
  /** @returns the primary, while both replicas could be promoted; otherwise null */
  primary(): Promise<{ readonly host: string; readonly address: string } | null>;
  /** Starts the programs of a host that has booted. */
  boot(host: LabHost): Promise<unknown>;
  switchOver(from: string, to: string): Promise<unknown>;
}

export const muster = (profile: Profile): Contender => ({
  name: `Muster ${profile}`,
  async start(lab) {
    const cluster = await LabCluster.create(lab, { profile });
    await cluster.muster("n1", "network", "set", "Network 1", "Role=both");
    const [, version] = /\) (\d+)/.exec(await sh(lab.client, `${PROGRAMS}/postgres --version`))!;
    const options = `--template postgresql-${version} --replicas 2 --address ${ADDRESS} FailoverThreshold=1000`;
    const rules = "AccessRules=local all all peer,hostssl all all samenet trust";
    const places = [`Programs=${PROGRAMS}`, `Directory=${STORAGE}/${ROLE}`];
    await cluster.muster("n1", "role", "create", ROLE, ...options.split(" "), ...places, rules);
    return {
      addresses: [ADDRESS],
      async primary() {
        type Why = { nodes: { node: string; canHost: boolean; isOwner: boolean }[] };
        const why = await ask<Why>(lab.host("n1"), `/v1/groups/${ROLE}%23primary/why`);
        const owner = why?.nodes.find(({ isOwner }) => isOwner);
        return owner && why!.nodes.every(({ canHost }) => canHost) ? { host: owner.node, address: ADDRESS } : null;
      },
      boot: (host) => cluster.try(host.name, "node", "start"),
      switchOver: (from, to) => cluster.muster(from, "role", "move", ROLE, "--to", to),
    };
  },
});

export const PATRONI: Contender = {
  name: "Patroni",
  async start(lab) {
    const patroni = new Patroni(lab);
    await Promise.all(lab.hosts.map((host) => patroni.boot(host)));
    return patroni;
  },
};
