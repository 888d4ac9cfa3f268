import * as Type from "typebox";
import type { ApiServer } from "../../http/http-server.ts";
import { changePassword } from "../../service/domain/cluster-account.ts";
import { checkRoleName, joinCluster, joinRole, leaveCluster, leaveRole } from "../../service/domain/joining.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { runnerOf } from "../callers.ts";
import { responses } from "../schemas/common.ts";

const line = (description: string) => Type.String({ pattern: "^[^\\x00-\\x1f]+$", maxLength: 512, description });
const flag = Type.Optional(Type.Union([Type.Literal("true"), Type.Literal("false")]));
const ou = Type.Optional(line("The distinguished name of the container for a new computer object."));
const params = Type.Object({ group: Type.String() });
const config = { needs: "Full" } as const;
const answering = {
  tags: ["domain"],
  response: responses("domainOutcome"),
};
const changing = { ...answering, querystring: Type.Object({ dryRun: flag }) };
const leaving = { ...answering, querystring: Type.Object({ dryRun: flag, force: flag }) };
const leavingOf = ({ dryRun, force }: { dryRun?: string; force?: string }) => ({
  isDryRun: dryRun === "true",
  isForced: force === "true",
});

/** Active Directory. These are not commands of the log: the node that is asked works in the domain first. */
export function domainRoutes(server: ApiServer, facade: ServiceFacade): void {
  const body = Type.Object({
    domain: line("Its name in DNS."),
    user: line("A user who may create the computer object, or has full control of a prestaged one."),
    password: line("It is not stored."),
    name: Type.Optional(line("The name of the computer object; default: the name of the cluster.")),
    ou,
  });
  server.post(
    "/domain/join",
    { config, schema: { ...changing, operationId: "clusterJoinDomain", summary: "Join a domain", body } },
    async (request) => await joinCluster(facade, request.body, request.query.dryRun === "true"),
  );
  server.post(
    "/domain/leave",
    { config, schema: { ...leaving, operationId: "clusterLeaveDomain", summary: "Leave the domain" } },
    async ({ query }) => await leaveCluster(facade, leavingOf(query)),
  );
  const summary = "Change the password of the cluster's computer account now";
  server.post(
    "/domain/change-password",
    { config, schema: { ...changing, operationId: "clusterChangeDomainPassword", summary } },
    async ({ query }) => ({ object: await changePassword(facade, query.dryRun === "true"), warnings: [] }),
  );
  roleRoutes(server, facade);
}

function roleRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.post(
    "/domain/check-name",
    {
      config: { ...config, isQuery: true },
      schema: {
        ...answering,
        operationId: "domainCheckName",
        summary: "Whether a role with this name could join the domain",
        body: Type.Object({
          name: line("The server's name."),
          addresses: Type.Array(line("An address of the role.")),
          ou,
        }),
      },
    },
    async ({ body }) => await checkRoleName(facade, body),
  );
  server.post(
    "/groups/:group/join-domain",
    {
      config,
      schema: {
        ...changing,
        operationId: "roleJoinDomain",
        summary: "Give a file server a computer account in the cluster's domain",
        params,
        body: Type.Object({ ou }),
      },
    },
    async (request) => {
      const how = { ou: request.body.ou, isDryRun: request.query.dryRun === "true", run: runnerOf(request) };
      return await joinRole(facade, request.params.group, how);
    },
  );
  const summary = "Take a file server out of the domain";
  server.post(
    "/groups/:group/leave-domain",
    { config, schema: { ...leaving, operationId: "roleLeaveDomain", summary, params } },
    async ({ params: { group }, query }) => await leaveRole(facade, group, leavingOf(query)),
  );
}
