/**
 * Equivalents of the Windows Failover Cluster API: docs/reference/cluster-api.md is made from it, and a test
 * checks that everything it names exists.
 */

/** Some functions that the same does here. */
export interface Counterpart {
  readonly names: readonly string[];
  /**
   * - `run role move`, `ask role list`: methods of the typed client with a command or a question;
   * - `call whatIf`: another method of it;
   * - `send database.batch`: a command that the command line has no words for;
   * - `GET /v1/database`: a route of the API;
   * - `muster cluster create`: what is done on a machine itself.
   */
  readonly here: readonly string[];
  /** What is different, or why there is none. */
  readonly note: string;
}

export interface Family {
  readonly title: string;
  readonly counterparts: readonly Counterpart[];
}

/** Lines of "NAME, NAME | HERE; HERE | NOTE"; a hyphen = nothing. What is indented continues the line before. */
export function family(title: string, text: string): Family {
  const counterparts = text
    .trim()
    .replace(/\n +/g, " ")
    .split("\n")
    .map((line) => {
      const [names = "", here = "", note = ""] = line.split(" | ").map((part) => part.trim());
      return { names: names.split(", "), here: here === "-" ? [] : here.split("; "), note };
    });
  return { title, counterparts };
}
