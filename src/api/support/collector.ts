import { withinMs } from "../../platform/clock.ts";
import { Redaction } from "../../platform/redaction.ts";
import { readDatabase, readKeys, secretsIn } from "./own-files.ts";
import { limited, PART_LIMIT_MS } from "./parts.ts";
import type { Part } from "./parts.ts";
import { outputSources, sourcesOf } from "./sources.ts";
import type { CollectorOrder, Content, Source } from "./sources.ts";

const REASON_LENGTH_MAX = 400;

/** Collects the parts of the node whose files are on this machine. Nothing leaves here without being redacted. */
export async function collect(order: CollectorOrder, send: (part: Part) => void, limitMs = PART_LIMIT_MS) {
  const inTime = async <Value>(work: Promise<Value>): Promise<Value> => {
    const done = await withinMs(work, limitMs, null);
    if (done === null) throw new Error(`no answer within ${limitMs / 1_000} s`);
    return done;
  };
  let copy: ReturnType<typeof readDatabase> | undefined;
  const database = () => (copy ??= readDatabase(order.directory, order.node));
  const secrets: string[] = [];
  const learnSecrets = async (): Promise<true> => {
    const { texts, clusterKeys } = await readKeys(order.directory);
    secrets.push(...texts);
    if (clusterKeys.length === 0) throw new Error("the cluster key is missing or damaged");
    for (const secret of secretsIn(await database(), clusterKeys, order.clusterId)) secrets.push(secret);
    return true;
  };
  const sources = sourcesOf(order, database);
  const failed = (name: string, source: string, reason: string): void =>
    send({ name, source, status: "failed", reason });
  const announce = (some: readonly Source[]): void =>
    some.forEach(({ name, source }) => send({ name, source, status: "planned" }));
  announce(sources);
  const [outputs] = await Promise.all([
    inTime(order.roleOutput ? outputSources(order) : Promise.resolve([])).catch((error: Error) => {
      failed("output/others", "the output of roles", error.message);
      return [];
    }),
    order.dryRun ||
      inTime(learnSecrets()).catch(({ message }: Error) =>
        failed("redaction", "keys and database", `secrets were removed only by their form, not by value: ${message}`),
      ),
  ]);
  announce(outputs);
  if (order.dryRun) return;
  const redaction = new Redaction(secrets, order.roleOutput);
  const clean = (problem: string): string => redaction.text(problem).replace(/\s+/g, " ").slice(0, REASON_LENGTH_MAX);
  await Promise.all(
    [...sources, ...outputs].map(async ({ name, source, isLog, read }) => {
      try {
        const content = await inTime(read());
        const whole = textOf(content, redaction);
        const text = limited(whole, isLog === true ? "end" : "start");
        const reason = `only the ${isLog === true ? "newest" : "first"} lines fit the size limit`;
        if (content.problem !== undefined)
          send({ name, source, status: "failed", reason: clean(content.problem), text });
        else if (content.isTruncated === true || text !== whole)
          send({ name, source, status: "truncated", reason, text });
        else send({ name, source, status: "collected", text });
      } catch (error) {
        const { code, message } = error as NodeJS.ErrnoException;
        const reason = clean(message.replace(/^ENOENT: .*/, "there is no such file"));
        send({ name, source, status: code === "ENOENT" ? "absent" : "failed", reason });
      }
    }),
  );
}

function textOf(content: Content, redaction: Redaction): string {
  if ("text" in content) return redaction.text(content.text);
  return "json" in content ? redaction.json(content.json) : content.lines.map((one) => redaction.json(one, 0)).join("");
}
