import type { FastifyReply, FastifyRequest } from "fastify";
import { queries } from "../../client/queries.ts";
import type { Query, QueryName } from "../../client/queries.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { localReader } from "../waiting.ts";

/** A request that creates an object answers with its id, and with its path in `Location`. */

/** The requests that create an object, other than a POST to the collection in which a query finds it. */
const ELSEWHERE: Readonly<Record<string, QueryName>> = {
  "POST /role-creations": "role show",
  "POST /disk-additions": "disk show",
  "POST /disk-creations": "disk show",
  "POST /replicated-disks": "disk show",
  "POST /pool-creations": "pool show",
  "POST /volume-additions": "volume show",
  "POST /machine-imports": "vm show",
  "POST /file-servers/:role/shares": "share show",
  "POST /groups/:group/iscsi-targets": "iscsi show",
};

const SHOWN_BY = new Map<string, QueryName>([
  ...(Object.keys(queries) as QueryName[])
    .filter((name) => name.endsWith(" show"))
    .map((name) => [`POST ${queries[name].path.replace(/\/:\w+$/, "")}`, name] as const),
  ...Object.entries(ELSEWHERE),
]);

/** These have an id that a rename does not change. All others are found by their name. */
const WITH_ID = ["role", "resource", "order", "rule", "site", "user", "alert"] as const;

/** The query that shows what this request creates; undefined = it creates nothing. @param api "POST /groups" */
export function queryOfCreated(api: string | null): QueryName | undefined {
  return SHOWN_BY.get(api ?? "");
}

/** Sets `Location`. @returns the field that is added to the answer */
export async function locate(
  facade: ServiceFacade,
  reply: FastifyReply,
  query: QueryName,
  name: string,
): Promise<{ readonly id: string }> {
  const { request } = reply;
  const { path, narrowedBy }: Query = queries[query];
  const id = await idOf(facade, request, query, name);
  const role = narrowedBy && { ...(request.body as object), ...(request.params as Record<string, string>) }[narrowedBy];
  const search = role === undefined ? "" : `?${narrowedBy}=${encodeURIComponent(role)}`;
  void reply.header("location", `/v1${path.replace(/:\w+/, encodeURIComponent(id))}${search}`);
  return { id };
}

async function idOf(facade: ServiceFacade, request: FastifyRequest, query: QueryName, name: string): Promise<string> {
  const noun = WITH_ID.find((one) => query === `${one} show`);
  if (noun === undefined) return name;
  // The request has succeeded, even if another one has removed the object since.
  return localReader(facade, request)
    .ask(`${noun} show`, name)
    .then(({ id }) => id)
    .catch(() => name);
}
