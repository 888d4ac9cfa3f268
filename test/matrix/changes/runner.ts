import { appendFileSync, existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { buildConsole } from "../../../scripts/build-console.ts";
import { install } from "../../../scripts/testing/packages.ts";
import { withDesk } from "../../console/support/desk.ts";
import { checkExits } from "../../lab/support/exits.ts";
import { Random } from "../../simulation/random.ts";
import { SafetyViolation } from "../../support/safety.ts";
import type { Problem } from "../judge.ts";
import { keepLogs } from "../runner.ts";
import type { RunOptions } from "../runner.ts";
import { Site } from "../site.ts";
import { Broken, Refused } from "./administrator.ts";
import type { ChangeCell } from "./cells.ts";
import { checkData, checkProcesses, processesOf, untilHealthy, untilServed } from "./checks.ts";
import { FAILOVER_AND_BACKUP, loseNode, otherNode } from "./columns/cluster.ts";
import { onSameStorage } from "./columns/roles.ts";
import type { ChangeLab } from "./labs.ts";
import { Scene } from "./scene.ts";
import type { Change, Kind, Role } from "./scene.ts";
import { Views } from "./views.ts";

/** `npm run matrix -- changes`: docs/testing.md, "The change matrix". */

const SEQUENCE_LENGTH = 5;

type Step = Pick<ChangeCell, "kind" | "change">;

/** Steps that are reported together, under each of the names. */
interface Round {
  readonly names: readonly string[];
  readonly steps: readonly Step[];
}

const NODE_DOWN: Change = {
  name: "node-down",
  group: "cluster",
  restarts: "all",
  run: (scene) => loseNode(scene, otherNode(scene)),
};

/** Runs each cell once. */
export async function runChanges(cells: readonly ChangeCell[], options: RunOptions): Promise<void> {
  for (const [lab, own] of Map.groupBy(cells, (cell) => cell.lab)) {
    const together = Map.groupBy(own, (cell) => (cell.kind && cell.change.group === "cluster" ? cell.change : cell));
    const rounds = [...together.values()].map((same) => ({ names: same.map(({ name }) => name), steps: [same[0]!] }));
    await runRounds(lab, kindsFor(lab, own), rounds.values(), options);
  }
}

/** Draws sequences of the cells for this long. Every second one runs while a node is down. */
export async function runSequences(
  cells: readonly ChangeCell[],
  seed: number,
  durationMs: number,
  options: RunOptions,
): Promise<void> {
  const byLab = Map.groupBy(cells, (cell) => cell.lab);
  for (const [lab, own] of byLab)
    await runRounds(lab, kindsFor(lab, own), sequencesOf(own, seed, durationMs / byLab.size), options);
}

function* sequencesOf(cells: readonly ChangeCell[], seed: number, durationMs: number): Generator<Round> {
  const random = new Random(seed);
  const rows = [...Map.groupBy(cells, ({ kind }) => kind)].flatMap(([kind, row]) => (kind === null ? [] : [row]));
  const untilMs = Date.now() + durationMs;
  for (let count = seed; Date.now() < untilMs; count++) {
    // Changes interfere most on one role. Drawing the group first keeps its many properties from crowding out the rest.
    const groups = [...Map.groupBy(random.pick(rows), ({ change }) => change.group).values()];
    const drawn = Array.from({ length: SEQUENCE_LENGTH }, () => random.pick(random.pick(groups)));
    const steps = [...(count % 2 === 0 ? [] : [{ kind: null, change: NODE_DOWN }]), ...drawn];
    const name = drawn[0]!.name.replace(/[^/]+$/, steps.map(({ change }) => change.name).join("+"));
    yield { names: [name], steps: [...steps, { kind: null, change: FAILOVER_AND_BACKUP }] };
  }
}

/** Those of the cells, and at least one bystander. */
function kindsFor({ kinds }: ChangeLab, cells: readonly ChangeCell[]): readonly Kind[] {
  const used = kinds.filter((kind) => cells.some((cell) => cell.kind === kind));
  return used.length === 0 ? kinds : [...new Set([...used, ...kinds])].slice(0, Math.max(2, used.length));
}

/** Builds a new lab only after a round has left the roles broken. No round is tried twice. */
async function runRounds(
  lab: ChangeLab,
  kinds: readonly Kind[],
  rounds: Iterator<Round>,
  options: RunOptions,
): Promise<void> {
  install([...lab.needs, ...kinds.flatMap(({ needs = [] }) => needs)]);
  const pages = join(options.build.root, "dist", "console");
  if (!existsSync(pages)) await buildConsole(pages, false);
  let next = rounds.next();
  while (next.done !== true) {
    console.error(`Building '${lab.name}' ...`);
    let isSpoiled = false;
    await Site.with(lab, options.build, (site) =>
      withDesk(site.lab, async (visit) => {
        const scene = new Scene(site);
        const views = new Views(scene, visit);
        scene.compareViews = () => views.check();
        for (const kind of kinds) await scene.add(kind);
        await untilServed(scene.roles);
        await untilHealthy(scene);
        for (; next.done !== true && !isSpoiled; next = rounds.next())
          isSpoiled = await runRound(scene, views, next.value, options);
      }),
    ).catch((error: unknown) => {
      // The lab reports the unasked exit of the last round once more.
      if (!(isSpoiled && error instanceof SafetyViolation)) throw error;
    });
  }
}

/** @returns whether the lab is of no use for another round */
async function runRound(scene: Scene, views: Views, { names, steps }: Round, options: RunOptions): Promise<boolean> {
  const startMs = Date.now();
  const problems: Problem[] = [];
  let isSpoiled = false;
  try {
    // An exit is the likely cause of whatever else has failed.
    for (const step of steps)
      if (problems.length === 0) await runStep(scene, views, step, problems).finally(() => checkExits(scene.site.lab));
  } catch (error) {
    problems.push(problemOf(error));
    isSpoiled = true;
  }
  if (problems.length > 0) {
    await scene.admin.try("status");
    await keepLogs(scene.site, join(options.logsTo, names[0]!.replaceAll("/", "_")), startMs, null);
  }
  mkdirSync(options.logsTo, { recursive: true });
  const transcript = scene.admin.transcript.splice(0).join("");
  appendFileSync(join(options.logsTo, "commands.txt"), `\n### ${names.join(" ")}\n${transcript}`);
  for (const name of names) options.report(name, { roles: [], problems }, Date.now() - startMs);
  return isSpoiled || scene.down !== null;
}

/** Adds what is wrong to `problems`. @throws if the roles do not serve their data afterwards */
async function runStep(scene: Scene, views: Views, { kind, change }: Step, problems: Problem[]): Promise<void> {
  const note = (error: unknown): void => void problems.push(problemOf(error));
  const role = scene.roles.find((one) => one.kind === kind) ?? scene.roles[0]!;
  const before = await processesOf(scene);
  let touched: Role[] = { none: [], role: [role], storage: onSameStorage(scene, role), all: scene.roles }[
    change.restarts
  ];
  if (change.group === "cluster") await views.logOut();
  try {
    await change.run(scene, role);
  } catch (error) {
    if (error instanceof Refused && change.mayBeRefused) touched = [];
    else if (!(error instanceof Refused && scene.down !== null && kind !== null)) note(error);
  }
  await untilServed(scene.roles);
  await checkData(scene.roles);
  await untilHealthy(scene);
  const untouched = scene.roles.filter((one) => !touched.includes(one));
  await checkProcesses(scene, before, untouched).catch(note);
  await views.check().catch(note);
}

function problemOf(error: unknown): Problem {
  const text = (error as Error).message.replaceAll(/\s+/g, " ");
  if (error instanceof Broken) return { rule: error.rule, text };
  return {
    rule: error instanceof Refused ? "refusal" : error instanceof SafetyViolation ? "unasked exit" : "harness",
    text,
  };
}
