import { FORWARDED } from "../../src/api/routes/nlb-proxy.ts";
import { answerComponents } from "../../src/nlb/api/answers.ts";
import { changingRoutes } from "../../src/nlb/api/changing.ts";
import { queryRoutes } from "../../src/nlb/api/queries.ts";
import { requestComponents } from "../../src/nlb/api/schemas.ts";

/** A node forwards requests to the load balancing host, whose code it may not import. So its schemas are copied. */

/** Both APIs have an Event and a Rule. */
const PREFIX = "Nlb";

/** The schemas of the forwarded routes by operation id, and the components that they refer to. */
export function forwardedSchemas(): Record<"components" | "answers" | "requests", Map<string, unknown>> {
  const named = [...requestComponents, ...answerComponents] as readonly { readonly $id?: string }[];
  const components = new Map<string, unknown>();
  const copy = (schema: unknown): unknown =>
    JSON.parse(JSON.stringify(schema), (key, value: unknown) => {
      if (key !== "$ref") return key === "$id" ? undefined : value;
      const name = String(value).replace("#", "");
      components.set(PREFIX + name, copy(named.find(({ $id }) => $id === name)));
      return PREFIX + String(value);
    });
  const [answers, requests] = [new Map<string, unknown>(), new Map<string, unknown>()];
  for (const { method, path, operationId } of FORWARDED) {
    const route = [...queryRoutes, ...changingRoutes].find((one) => one.method === method && one.path === path);
    if (route === undefined) throw new Error(`A load balancing host has no ${method} ${path}.`);
    answers.set(operationId, copy(route.answer));
    requests.set(operationId, copy({ summary: route.summary, querystring: route.query, body: route.body }));
  }
  return { components, answers, requests };
}
