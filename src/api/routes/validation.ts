import * as Type from "typebox";
import type { Static } from "typebox";
import { failures, mutable } from "../../http/answers.ts";
import type { ApiServer } from "../../http/http-server.ts";
import { choice, closed, orNull, text } from "../../http/schemas.ts";
import { CHECK_OUTCOMES, FINDING_LEVELS, VALIDATION_CATEGORIES } from "../../model/validation.ts";
import type { ValidationReport } from "../../model/validation.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { NameSchema } from "../schemas/common.ts";
import type { Same } from "../schemas/common.ts";

const FindingSchema = Type.Object({
  key: text("The same in every report that has this problem."),
  level: choice(FINDING_LEVELS),
  text: Type.String(),
  command: text("Fixes the problem, or shows its cause."),
  machine: orNull(text("Where to run the command; null = on any node.")),
  repair: orNull(text("The repair that `fix` makes.")),
  isNew: Type.Boolean({ description: "The previous report did not have it." }),
});

const summary = {
  id: Type.String(),
  cluster: orNull(Type.String()),
  startedAtWallMs: Type.Number(),
  durationMs: Type.Number(),
  machines: Type.Array(Type.Object({ name: Type.String(), description: orNull(Type.String()) })),
  counts: Type.Object({
    failed: Type.Number(),
    warning: Type.Number(),
    notChecked: Type.Number(),
    passed: Type.Number(),
    notApplicable: Type.Number(),
  }),
};

const ReportSchema = Type.Object({
  ...summary,
  checks: Type.Array(
    Type.Object({
      id: Type.String(),
      category: choice(VALIDATION_CATEGORIES),
      title: Type.String(),
      why: text("Why its findings matter."),
      outcome: choice(CHECK_OUTCOMES),
      findings: Type.Array(FindingSchema),
      unchecked: Type.Array(text("What could not be checked, and why.")),
      notes: Type.Array(Type.String()),
    }),
  ),
  previous: orNull(text("The report that this one was compared with.")),
  resolved: Type.Array(FindingSchema),
  repairs: Type.Array(Type.Object({ machine: Type.String(), command: Type.String(), problem: orNull(Type.String()) })),
  notKept: orNull(text("Why the report could not be stored.")),
});

true satisfies Same<ValidationReport, Static<typeof ReportSchema>>;

const RequestSchema = Type.Object(
  {
    fix: Type.Optional(Type.Boolean({ description: "Make the repairs that findings name, then validate again." })),
    takeDown: Type.Optional({ ...NameSchema, description: "Kill the service of this node and measure the failover." }),
  },
  closed,
);

/** Validation runs programs on every node, and its reports list their weaknesses. All routes need full access. */
export function validationRoutes(server: ApiServer, facade: ServiceFacade): void {
  const config = { needs: "Full" } as const;
  const about = (operationId: string, words: string) => ({ operationId, tags: ["validation"], summary: words });
  server.post(
    "/validations",
    {
      config,
      schema: {
        ...about("validationRun", "Validate the cluster, and keep the report on the responding node"),
        body: RequestSchema,
        response: { 200: ReportSchema, ...failures },
      },
    },
    async (request) => {
      const { fix, takeDown } = request.body;
      const changes = [fix === true && "repairs", takeDown !== undefined && `a crash of node ${takeDown}`].filter(
        Boolean,
      );
      if (changes.length > 0) await server.audit.recordNow(request, `validation with ${changes.join(" and ")}`);
      return mutable(await (await facade.validation()).run(request.body));
    },
  );
  server.get(
    "/validations",
    {
      config,
      schema: {
        ...about("validationList", "The validation reports that the responding node has kept, newest first"),
        response: { 200: Type.Array(Type.Object(summary)), ...failures },
      },
    },
    async () => mutable(await (await facade.validation()).reports.list()),
  );
  server.get(
    "/validations/:report",
    {
      config,
      schema: {
        ...about("validationShow", "One validation report"),
        params: Type.Object({ report: Type.String({ maxLength: 64 }) }),
        response: { 200: ReportSchema, ...failures },
      },
    },
    async ({ params }) => mutable(await (await facade.validation()).reports.find(params.report)),
  );
}
