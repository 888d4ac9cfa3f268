import * as Type from "typebox";
import type { Static } from "typebox";
import { component, names, orNull, ref } from "../../http/schemas.ts";
import { NetworkInterfaceState, NetworkState } from "../../model/states.ts";
import type { NetworkInterfaceView, NetworkView } from "../../model/views.ts";
import { KnownSchema, PropertyBagSchema, ReasonSchema } from "./common.ts";
import type { Same } from "./common.ts";

/** Networks and network interfaces as they cross the API. */

export const NetworkSchema = component(
  "Network",
  Type.Object({
    id: Type.String(),
    name: Type.String(),
    state: names(NetworkState),
    known: orNull(ref(KnownSchema)),
    prefixes: Type.Array(Type.String()),
    isLink: Type.Boolean({ description: "The nodes keep contact over it." }),
    interfaces: Type.Array(Type.String()),
    reason: ref(ReasonSchema),
    properties: PropertyBagSchema,
  }),
);

export const NetworkInterfaceSchema = component(
  "NetworkInterface",
  Type.Object({
    id: Type.String(),
    name: Type.String(),
    node: Type.String(),
    network: Type.String(),
    adapter: Type.String(),
    addresses: Type.Array(Type.String()),
    hears: orNull(
      Type.Array(Type.String(), { description: "Nodes that its node hears through it; null = not known." }),
    ),
    state: names(NetworkInterfaceState),
    known: orNull(ref(KnownSchema)),
    reason: ref(ReasonSchema),
    properties: PropertyBagSchema,
  }),
);

true satisfies Same<NetworkView, Static<typeof NetworkSchema>>;
true satisfies Same<NetworkInterfaceView, Static<typeof NetworkInterfaceSchema>>;
