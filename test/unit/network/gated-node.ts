import { KernelGate } from "../../../src/platform/network/gate.ts";
import { Nftables } from "../../../src/platform/network/nftables.ts";
import { GatedAddresses } from "../../../src/service/engines/gated-addresses.ts";
import { Driver } from "../core/driver.ts";
import { serve } from "./test-network.ts";

/** A machine's process for tests of which addresses its gate is for: lives of a service without a lease. */

const nftables = new Nftables();
let links: readonly string[] = [];
const addresses = new GatedAddresses(
  () => links,
  (line) => console.error(line),
);
let gate: KernelGate | null = null;
/** Its nodes share one machine: so it takes any address, as a log may hold one that is refused today. */
const driver = Driver.started();
driver.do({ verb: "group.create", name: "web" });

serve({
  async open(own: readonly string[]) {
    links = own;
    await addresses.open();
  },
  begin(table: string) {
    gate?.release();
    const incarnation = (gate = new KernelGate(nftables, table));
    const { clustered, exempt } = addresses.initial();
    incarnation.install(clustered, exempt);
    addresses.attach({ setClustered: async (all) => incarnation.setClustered(all) });
  },
  create(name: string, Address: string) {
    const type = Address.includes(":") ? "IPv6 Address" : "IP Address";
    driver.do({ verb: "resource.create", name, group: "web", type, privateProperties: { Address } });
  },
  delete: (resource: string) => void driver.do({ verb: "resource.delete", resource, force: true }),
  follow: () => addresses.follow(driver.state),
  clustered: () => gate?.state()?.clustered,
  adapters: () => addresses.adapters.adapters().find(({ adapter }) => adapter === "eth0")?.addresses,
  isAnyLeft: () => addresses.isAnyLeft(),
});
