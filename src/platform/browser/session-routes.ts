import type { FastifyReply, FastifyRequest } from "fastify";
import * as Type from "typebox";
import { MusterError } from "../../model/errors.ts";
import type { ConsoleLink, SessionView } from "../../model/logins/session.ts";
import { Access } from "../../model/states.ts";
import { failures } from "../http/answers.ts";
import type { ApiServer, Shown } from "../http/http-server.ts";
import { component, names, orNull, ref, text } from "../http/schemas.ts";
import { SESSION_MS } from "./sessions.ts";
import type { ConsoleSessions } from "./sessions.ts";

export const SessionSchema = component(
  "Session",
  Type.Object({
    user: orNull(text("null = everything is allowed.")),
    isByCertificate: Type.Optional(Type.Boolean()),
    isByPassword: Type.Optional(Type.Boolean()),
    recoveryCodesLeft: Type.Optional(Type.Integer({ description: "Absent = the user has no second factor." })),
    access: names(Access),
    roles: orNull(Type.Array(text("Roles that the user may operate; null = all."))),
    cluster: Type.String(),
    node: text("The responding node."),
    isBalancing: Type.Optional(Type.Boolean({ description: "The responding node is a load balancing host." })),
    isOnOneMachine: Type.Optional(Type.Boolean({ description: "It takes neither further nodes nor a witness." })),
    addresses: Type.Array(
      Type.Object({ node: orNull(text("null = the cluster's own address.")), url: Type.String() }),
      { description: "Where the console answers." },
    ),
  }),
);

const session = Type.Unsafe<SessionView>(ref(SessionSchema));

/** Server-specific settings. */
interface SessionOptions {
  readonly sessions: ConsoleSessions;
  /** The cluster's own. */
  readonly token: () => string;
  sessionOf(request: FastifyRequest): SessionView;
  /** Where browsers open this server; null = nowhere. */
  url(): string | null;
}

const about = (summary: string, operationId: string) => ({ operationId, tags: ["console"], summary });

/** Callers on a listener that needs no token have full access, like the root token. */
function shownBy({ caller, shown }: FastifyRequest, token: () => string): Shown {
  return shown !== null && (caller !== null || shown.browser !== undefined)
    ? shown
    : { token: token(), certificate: null, login: null };
}

/** How a browser logs in, and is known afterwards: the same on every server that has pages. */
export function sessionRoutes(server: ApiServer, options: SessionOptions): void {
  const { sessions, token, sessionOf } = options;
  codeRoutes(server, options);
  server.get(
    "/session",
    {
      schema: {
        ...about("The current user, their permissions, and the console addresses", "sessionShow"),
        response: { 200: session, ...failures },
      },
    },
    async (request, reply) => {
      // The cookie takes the newest confirmation of a realm along to other nodes.
      const { shown, caller } = request;
      if (shown?.identity?.kind === "realm")
        setCookie(request, reply, sessions.begin(shown, caller!.name), SESSION_MS / 1_000);
      return sessionOf(request);
    },
  );
  server.post(
    "/session",
    {
      config: { needs: "Read" },
      schema: {
        ...about("Log a browser in: it gets a cookie for the token or the code of this request", "sessionBegin"),
        response: { 200: session, ...failures },
      },
    },
    async (request, reply) => {
      setCookie(
        request,
        reply,
        sessions.begin(shownBy(request, token), request.caller?.name ?? "root"),
        SESSION_MS / 1_000,
      );
      return sessionOf(request);
    },
  );
  server.delete(
    "/session",
    {
      config: { needs: "Read" },
      schema: { ...about("Log a browser out", "sessionEnd"), response: { 200: Type.Object({}), ...failures } },
    },
    async (request, reply) => {
      setCookie(request, reply, `${sessions.cookieName}=`, 0);
      if (request.shown?.browser !== undefined) await sessions.revoke(request.shown.browser);
      return {};
    },
  );
}

/** For browsers that are to log in without a token being typed. */
function codeRoutes(server: ApiServer, { sessions, token, url: urlOf }: SessionOptions): void {
  server.post(
    "/session/pass",
    {
      config: { needs: "Read" },
      schema: {
        ...about("Create a login code for switching the console to another node", "sessionPass"),
        response: { 200: Type.Object({ code: Type.String() }), ...failures },
      },
    },
    async (request) => ({ code: sessions.pass(shownBy(request, token)) }),
  );
  server.post(
    "/session/link",
    {
      config: { needs: "Read" },
      schema: {
        ...about("Create a single-use link that logs a browser in as the caller", "sessionLink"),
        response: {
          200: Type.Object({ url: Type.String(), code: Type.String(), untilWallMs: Type.Number() }),
          ...failures,
        },
      },
    },
    async (request) => {
      const url = urlOf();
      if (url === null)
        throw new MusterError("MUSTER_INVALID_ARGUMENT", {
          field: "console",
          problem: "this machine has no address that a browser can open",
        });
      const { code, untilWallMs } = sessions.lend(shownBy(request, token));
      // The URL fragment stays in the browser: no log and no other site sees it.
      return { url: `${url}/#${code}`, code, untilWallMs } satisfies ConsoleLink;
    },
  );
}

/** Scripts cannot read it, and other sites cannot send it. Without TLS only this machine is reached. */
export function setCookie(request: FastifyRequest, reply: FastifyReply, cookie: string, seconds: number): void {
  const isSecure = request.protocol === "https";
  void reply.header(
    "set-cookie",
    `${cookie}; Path=/; Max-Age=${seconds}; HttpOnly; SameSite=Strict${isSecure ? "; Secure" : ""}`,
  );
}
