import type { ClusterEvent } from "../../../model/events.ts";
import type { CimClass, Read } from "../definition.ts";

/** The event class, which tools list or subscribe to. */

const TYPES = { Cluster: 1, Node: 2, Group: 3, Resource: 4 };
const LISTED_MAX = 1_000;
/** Before all others. */
const FIRST = "0.0.0";
/** Windows counts in 100 ns from the year 1601 on: more than a number here can hold. */
const TICKS_PER_MS = 10_000n;
const TICKS_BEFORE_1970 = 116_444_736_000_000_000n;

function typeOf({ resource, group, node }: ClusterEvent): number {
  if (resource !== null) return TYPES.Resource;
  if (group !== null) return TYPES.Group;
  return node === null ? TYPES.Cluster : TYPES.Node;
}

const list = (read: Read, query: string): Promise<readonly ClusterEvent[]> => read(`/events?${query}`);

export const event: CimClass<ClusterEvent> = {
  name: "MSCluster_Event",
  about: "Something that happened.",
  properties: [
    { name: "Id", type: "string", isKey: true, about: "It grows.", read: ({ id }) => id },
    {
      name: "TIME_CREATED",
      type: "uint64",
      about: "When, in 100 ns since 1601.",
      read: ({ wallTimeMs }) => String(BigInt(wallTimeMs) * TICKS_PER_MS + TICKS_BEFORE_1970),
    },
    { name: "EventObjectType", type: "uint32", words: TYPES, about: "What it is about.", read: typeOf },
    {
      name: "EventObjectName",
      type: "string",
      about: "The name of that.",
      read: ({ resource, group, node }) => resource ?? group ?? node,
    },
    { name: "EventNode", type: "string", about: "The node.", read: ({ node }) => node },
    { name: "EventGroup", type: "string", about: "The role.", read: ({ group }) => group },
    { name: "Code", type: "uint32", about: "Muster's own: its number.", read: ({ code }) => code },
    { name: "Level", type: "string", about: "Muster's own: the severity.", read: ({ level }) => level },
    {
      name: "Text",
      type: "string",
      about: "Muster extension: what happened, and the command that helps.",
      read: ({ text, next }) => (next === null ? text : `${text} Next: ${next}`),
    },
  ],
  all: (read) => list(read, `limit=${LISTED_MAX}`),
  after: (read, id) => list(read, id === null ? "limit=1" : `after=${id === "" ? FIRST : id}`),
};
