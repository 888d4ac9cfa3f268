import { MusterError } from "../../model/errors.ts";
import { child } from "../../platform/xml/reader.ts";
import { escapeXml } from "../../platform/xml/writer.ts";
import { keysOf } from "../core/objects.ts";
import type { CimObject } from "../core/objects.ts";
import { parseQuery } from "../core/wql.ts";
import type { CimClass } from "../schema/definition.ts";
import type { Asked } from "./asked.ts";
import { secondsIn } from "./decode.ts";
import { objectXml } from "./encode.ts";
import { LIST_LASTS_MS } from "./lists.ts";
import type { Subscription } from "./lists.ts";

/** Events as they happen: the client subscribes, and then pulls again and again. Nothing is sent by itself. */

const POLL_EVERY_MS = 1_000;
/** An answer comes before a client, or something between, gives up. */
const PATIENCE_DEFAULT_S = 20;
const PATIENCE_MAX_S = 60;

export async function subscribe({
  message,
  lists,
  naming,
  provider,
  namespace,
  className,
  ...asked
}: Asked): Promise<string> {
  const body = message.body!;
  const mode = child(body, "Delivery")?.attributes.get("Mode") ?? "Push";
  if (!mode.endsWith("/Pull"))
    throw new MusterError("MUSTER_CIM_NOT_SUPPORTED", {
      what: `Delivery by '${mode.slice(0, 100)}'`,
      instead: "Subscribe with the mode http://schemas.dmtf.org/wbem/wsman/1/wsman/Pull, and pull.",
    });
  const query = child(body, "Filter")?.text.trim() || null;
  const wanted = query === null ? className : parseQuery(query).className;
  const of = provider.class(namespace, wanted);
  const [newest] = await provider.happened(of, null);
  const id = asked.newId();
  const after = newest === undefined ? "" : keyOf(newest);
  lists.keep(id, { after, className: of.name, query }, asked.nowMs());
  const manager =
    `<wsa:Address>${escapeXml(naming.address)}</wsa:Address><wsa:ReferenceParameters><wse:Identifier>${id}` +
    "</wse:Identifier></wsa:ReferenceParameters>";
  return (
    `<wse:SubscribeResponse><wse:SubscriptionManager>${manager}</wse:SubscriptionManager><wse:Expires>PT` +
    `${LIST_LASTS_MS / 1_000}S</wse:Expires><wsen:EnumerationContext>${id}</wsen:EnumerationContext>` +
    "</wse:SubscribeResponse>"
  );
}

function keyOf({ of, view }: CimObject): string {
  return String(keysOf(of)[0]!.read(view));
}

/** The events since the last pull. @throws MusterError MUSTER_CIM_NOTHING_NEW when there are none for a while */
export async function heard(asked: Asked, id: string, subscription: Subscription, most: number): Promise<string> {
  const { provider, namespace, message, lists, nowMs, sleepMs, naming } = asked;
  const of = provider.class(namespace, subscription.className);
  const query = subscription.query === null ? null : parseQuery(subscription.query);
  const fits = filterOf(subscription.query, of);
  const wanted = query?.properties ? new Set(query.properties.map((name) => name.toLowerCase())) : null;
  const own = secondsIn(child(message.body!, "MaxTime")?.text) ?? message.patienceS;
  const seconds = Math.min(PATIENCE_MAX_S, own ?? PATIENCE_DEFAULT_S);
  const untilMs = nowMs() + seconds * 1_000;
  let { after } = subscription;
  // A concurrent request must still find the subscription.
  lists.keep(id, subscription, nowMs());
  for (;;) {
    const all = (await provider.happened(of, after)).slice(0, most);
    after = all.length === 0 ? after : keyOf(all.at(-1)!);
    lists.keep(id, { ...subscription, after }, nowMs());
    const items = all.filter(fits).map((one) => objectXml(one, naming, wanted));
    if (items.length > 0)
      return (
        `<wsen:PullResponse><wsen:EnumerationContext>${id}</wsen:EnumerationContext><wsen:Items>${items.join("")}` +
        "</wsen:Items></wsen:PullResponse>"
      );
    if (nowMs() >= untilMs) throw new MusterError("MUSTER_CIM_NOTHING_NEW", { seconds });
    await sleepMs(POLL_EVERY_MS);
    // The subscription was cancelled in the meantime.
    if (!lists.has(id)) throw new MusterError("MUSTER_CIM_CONTEXT", { seconds: LIST_LASTS_MS / 1_000 });
  }
}

function filterOf(query: string | null, of: CimClass): (one: CimObject) => boolean {
  return query === null ? () => true : parseQuery(query).filterFor(of);
}
