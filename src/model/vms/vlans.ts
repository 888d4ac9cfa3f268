import { invalid } from "../errors.ts";

/** The VLANs of a guest's network adapter (IEEE 802.1Q). With neither field, it is in the bridge's default VLAN. */
export interface Vlans {
  /** The guest's untagged frames belong to this VLAN. */
  readonly vlan?: number;
  /** The VLANs that the guest tags itself, as sorted ids and ranges: "10,20-29". */
  readonly trunk?: string;
}

export const VLAN_ID_MAX = 4_094;
const RANGES_MAX = 64;

/**
 * @param vlan an id; "" = none
 * @param trunk ids and ranges with commas; "" = none
 * @throws MusterError MUSTER_INVALID_ARGUMENT naming `field`
 */
export function readVlans(field: string, vlan: string, trunk: string): Vlans {
  const idOf = (text: string): number => {
    if (/^[1-9]\d{0,3}$/.test(text) && Number(text) <= VLAN_ID_MAX) return Number(text);
    throw invalid(field, `'${text}' is not a VLAN id from 1 to ${VLAN_ID_MAX}`);
  };
  const ranges = (trunk === "" ? [] : trunk.split(",")).map((text) => {
    const [first, last = first!, ...more] = text.split("-").map(idOf);
    if (first! > last || more.length > 0) throw invalid(field, `'${text}' is not a range, such as 20-29`);
    return [first!, last] as const;
  });
  if (ranges.length > RANGES_MAX) throw invalid(field, `a trunk can have ${RANGES_MAX} ids and ranges`);
  ranges.sort(([one], [other]) => one - other);
  const texts = ranges.map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`));
  return { ...(vlan !== "" && { vlan: idOf(vlan) }), ...(texts.length > 0 && { trunk: texts.join() }) };
}

export function hasVlans({ vlan, trunk }: Vlans): boolean {
  return vlan !== undefined || trunk !== undefined;
}

/** Every id of the trunk. */
export function trunkIdsOf({ trunk }: Vlans): number[] {
  return (trunk?.split(",") ?? []).flatMap((text) => {
    const [first, last = first!] = text.split("-").map(Number);
    return Array.from({ length: last - first! + 1 }, (_none, at) => first! + at);
  });
}

/** "br0, VLAN 22, trunk 10,20-29" */
export function connectionText({ bridge, vlan, trunk }: Vlans & { readonly bridge: string }): string {
  return [bridge, vlan && `VLAN ${vlan}`, trunk && `trunk ${trunk}`].filter(Boolean).join(", ");
}
