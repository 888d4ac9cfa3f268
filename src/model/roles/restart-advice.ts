import { MusterError } from "../errors.ts";
import { muster } from "../text/quote.ts";
import type { GroupView } from "../views.ts";

/** The advice for a restart that fails; "" = no setting has changed. @param role as it is before the restart */
export function restartAdviceOf({ name, formerSettings = [] }: Pick<GroupView, "name" | "formerSettings">): string {
  if (formerSettings.length === 0) return "";
  const commands = [
    ...(formerSettings.some(({ needsStop }) => needsStop) ? [muster`role stop ${name}`] : []),
    ...formerSettings.flatMap(({ command }) => command ?? []),
    muster`role restart ${name}`,
  ];
  const secrets = formerSettings.flatMap((one) => one.secrets);
  const first = secrets.length === 0 ? "" : `, set the secret ${secrets.join(" and ")} as before, and run`;
  return `To bring the former settings back${first}: ${commands.join(" && ")}`;
}

/** The error with the advice as its last line. */
export function withRestartAdvice(error: unknown, advice = ""): unknown {
  if (advice === "" || !(error instanceof MusterError)) return error;
  return new MusterError(error.code, { ...error.details, next: `${error.next}\n${advice}` }, { cause: error });
}
