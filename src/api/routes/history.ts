import * as Type from "typebox";
import type { Static } from "typebox";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { choice } from "../../platform/http/schemas.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { LINES_MAX } from "../../service/history/contract.ts";
import type { PastRequest } from "../../service/peers/payloads.ts";
import { distinct, idNamed, namePeriodsOf, overlap } from "../former-names.ts";
import { responses } from "../schemas/common.ts";

const Wall = (description: string) => Type.Optional(Type.String({ pattern: "^[0-9]{1,15}$", description }));
const ListQuery = Type.Object({
  sinceMs: Wall("Only entries at or after this wall time."),
  untilMs: Wall("Only entries before this wall time."),
  about: Type.Optional(
    Type.String({ maxLength: 64, description: "Only entries whose decision concerns this role, resource or node." }),
  ),
  decisions: Type.Optional(choice(["true"], "Only user commands, and inputs that had an effect.")),
  limit: Type.Optional(
    Type.String({ pattern: "^[0-9]{1,4}$", description: `The number of recent entries; at most ${LINES_MAX}.` }),
  ),
});
const AtQuery = Type.Object({
  atMs: Type.String({ pattern: "^[0-9]{1,15}$", description: "Wall time." }),
  group: Type.Optional(Type.String({ maxLength: 64, description: "Explain this role as it was then." })),
  about: Type.Optional(
    Type.String({ maxLength: 64, description: "Explain this role, resource, node, or 'quorum', as it was then." }),
  ),
  of: Type.Optional(choice(["role", "resource", "node"], "What `about` names, when it could be several.")),
});
const Params = Type.Object({ id: Type.String({ pattern: "^[0-9]+\\.[0-9]+$" }) });
const LINES_DEFAULT = 100;

/** Routes for this node's inputs and decisions, and for the state of the cluster at a past time. */
export function historyRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.get(
    "/history",
    {
      schema: {
        operationId: "historyList",
        tags: ["history"],
        summary: "Entries this node handled, oldest first",
        querystring: ListQuery,
        response: responses("historyLines"),
      },
    },
    async ({ query }) => {
      const wanted = {
        sinceMs: numberOrNull(query.sinceMs),
        untilMs: numberOrNull(query.untilMs),
        about: query.about ?? null,
        decisions: query.decisions === "true",
        limit: Math.min(LINES_MAX, Number(query.limit ?? LINES_DEFAULT)),
      };
      if (query.about === undefined) return facade.history.list(wanted);
      const periods = (await periodsOf(facade, query.about)).toReversed();
      const pages = await Promise.all(
        periods.map((one) => facade.history.list({ ...wanted, ...overlap(one, wanted), about: one.name })),
      );
      return distinct(pages.flat()).slice(-wanted.limit);
    },
  );

  server.get(
    "/history/at",
    {
      schema: {
        operationId: "historyAt",
        tags: ["history"],
        summary: "The state of the cluster at a past time, replayed from the history",
        querystring: AtQuery,
        response: responses("past"),
      },
    },
    async ({ query }) => await facade.history.at(await withFormerName(facade, pastRequest(query))),
  );

  server.get(
    "/history/entries/:id",
    {
      schema: {
        operationId: "historyShow",
        tags: ["history"],
        summary: "One entry: what came in, and what was decided",
        params: Params,
        response: responses("historyEntry"),
      },
    },
    async ({ params }) => await facade.history.find(params.id),
  );
}

function pastRequest({ atMs, group, about, of }: Static<typeof AtQuery>): PastRequest {
  return group === undefined
    ? { atMs: Number(atMs), about: about ?? null, of: of ?? null }
    : { atMs: Number(atMs), about: group, of: "role" };
}

function numberOrNull(text: string | undefined): number | null {
  return text === undefined ? null : Number(text);
}

/** @param of what the name is of; absent = a role, or else a resource */
function periodsOf(facade: ServiceFacade, name: string, of?: string) {
  return namePeriodsOf(facade, of !== "resource" && idNamed(facade, "role", name) ? "role" : "resource", name);
}

/** The request with the name that its role or resource had at that time. */
async function withFormerName(facade: ServiceFacade, request: PastRequest): Promise<PastRequest> {
  const { about, of, atMs } = request;
  if (about === null || of === "node") return request;
  const then = (await periodsOf(facade, about, of ?? undefined)).findLast(({ untilMs = Infinity }) => atMs < untilMs);
  return { ...request, about: then?.name ?? about };
}
