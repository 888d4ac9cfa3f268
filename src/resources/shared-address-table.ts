import { AddressTable } from "../platform/network/addresses.ts";

let table: Promise<AddressTable> | null = null;

/**
 * One table of addresses for all resources of a monitor. It stays open, so that a failover need not read it first.
 *
 * @throws MusterError when the kernel does not answer
 */
export function sharedAddressTable(): Promise<AddressTable> {
  table = workingOne(table);
  return table;
}

async function workingOne(last: Promise<AddressTable> | null): Promise<AddressTable> {
  const known = await last?.catch(() => undefined);
  if (known?.isCurrent === true) return known;
  known?.close();
  return AddressTable.open();
}

/** Takes away what a dead monitor left on the adapters of this machine. @param only null = all that is Muster's */
export async function removeStaleAddresses(only: readonly string[] | null): Promise<void> {
  await (await sharedAddressTable()).removeStale(only);
}
