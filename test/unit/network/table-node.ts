import { AddressTable } from "../../../src/platform/network/addresses.ts";
import { serve } from "./test-network.ts";

/** A machine's process that puts addresses on eth0 as roles do. */

const table = await AddressTable.open();

serve({
  add: (address: string, prefixLength: number) => table.add({ address, adapter: "eth0", prefixLength }),
  async remove(address: string) {
    const found = table.find(address);
    if (found !== null) await table.remove(found);
  },
});
