import * as core from "../../../src/core/index.ts";
import type { ClientCheckDuty } from "../../../src/core/index.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import type { ProbeOutcome } from "../../../src/model/status/client-checks.ts";
import { Driver } from "./driver.ts";

/** Gives each node an adapter in 10.0.0.0/24, through which it hears all others but those that are cut off. */
export function connect(driver: Driver, cutOff: readonly number[] = []): void {
  for (const node of driver.up) {
    const adapter = { adapter: "eth0", hardwareAddress: "", addresses: [`10.0.0.${node}/24`], defaultGateway: false };
    driver.do({ verb: "network.discover", node: `node${node}`, interfaces: [adapter] });
  }
  for (const node of driver.up) {
    const hears = [...driver.up].filter((other) => other !== node && ![node, other].some((id) => cutOff.includes(id)));
    const interfaces = [{ interface: `${node}/eth0`, linkUp: true, hears }];
    driver.step({ kind: "connectivity", from: driver.member(node), interfaces });
  }
}

export interface ServedRole {
  readonly name?: string;
  readonly address?: string;
  readonly type?: string;
  readonly values?: PropertyBag;
}

/** An address and a server, online on node1. */
export function addRole(driver: Driver, role: ServedRole = {}): void {
  const { name = "web", address: Address = "10.0.0.100", type = "Generic Application" } = role;
  const privateProperties = role.values ?? { CommandLine: "server", Port: 80 };
  driver.do({ verb: "group.create", name, preferredOwners: ["node1"] });
  const create = { verb: "resource.create", group: name } as const;
  driver.do({ ...create, name: `${name}-address`, type: "IP Address", privateProperties: { Address } });
  driver.do({ ...create, name: `${name}-server`, type, privateProperties, dependency: `[${name}-address]` });
  driver.do({ verb: "group.online", group: name });
}

export function clusterWithRole(nodes: number, role: ServedRole = {}): Driver {
  const driver = Driver.started(nodes, true);
  connect(driver);
  addRole(driver, role);
  return driver;
}

export function dutiesOf(driver: Driver): (ClientCheckDuty & { readonly node: number })[] {
  return [...driver.up].flatMap((node) => core.clientCheckDuties(driver.state, node).map((one) => ({ ...one, node })));
}

/** Each node with a duty reports this, and then the nodes that are asked because of it. */
export function probeAll(
  driver: Driver,
  outcome: ProbeOutcome | ((node: number) => ProbeOutcome),
  reachesOthers = true,
): void {
  for (let round = 0; round < 2; round++)
    for (const { node, group, endpoint, start, shown } of dutiesOf(driver)) {
      const found = typeof outcome === "string" ? outcome : outcome(node);
      const result = { group, endpoint, start, outcome: found, reachesOthers: reachesOthers && found !== "open" };
      if (shown?.outcome !== found || shown.reachesOthers !== result.reachesOthers)
        driver.step({ kind: "clientChecks", from: driver.member(node), results: [result] });
    }
  driver.settle();
}

export function problemsOf(driver: Driver): string[] {
  return core.describeCluster(driver.state).problems.filter((text) => text.includes("can no longer connect"));
}
