import { emitKeypressEvents } from "node:readline";
import type { Command as Program } from "commander";
import type { ClusterEvent } from "../../model/events.ts";
import { asking } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect, endpointsOf } from "../connect.ts";
import { nothingRuns } from "../nothing-runs.ts";
import { data, json } from "../output.ts";
import { lineText } from "../top/cells.ts";
import { afterKey } from "../top/keys.ts";
import type { Key } from "../top/keys.ts";
import { INITIAL_SCREEN_STATE, picture } from "../top/picture.ts";
import type { Known, ScreenState, Size } from "../top/picture.ts";
import { Screen } from "../top/screen.ts";
import { Watch } from "../top/watch.ts";

interface TopOptions extends CommonOptions {
  readonly once?: boolean;
}

const EVENTS_ONCE = "30";

/** The cluster in a terminal, live. */
export function topCommand(program: Program): void {
  asking(program.command("top").description("watch problems, moves and events live"))
    .option("--once", "print once and exit")
    .action((options: TopOptions) =>
      options.once === true || options.json === true || !process.stdout.isTTY ? once(options) : watch(options),
    );
}

function sizeOf({ columns, rows }: Partial<Size>): Size {
  return { columns: columns || 80, rows: rows || 24 };
}

const isColoured = (): boolean => process.stdout.isTTY && process.env["NO_COLOR"] === undefined;

async function once(options: TopOptions): Promise<void> {
  const client = await connect(options);
  const [cluster, nodes, roles, events] = await Promise.all([
    client.ask("cluster show"),
    client.ask("node list"),
    client.ask("role list"),
    client.get<readonly ClusterEvent[]>("/v1/events", { query: { limit: EVENTS_ONCE } }),
  ]);
  if (options.json === true) return json({ cluster, nodes, roles, events });
  const size = sizeOf(process.stdout);
  // Leave the last row for the shell prompt.
  const lines = picture({ cluster, nodes, roles, events, atMs: Date.now() }, INITIAL_SCREEN_STATE, size, null).slice(
    0,
    -1,
  );
  data(lines.map((line) => lineText(line, size.columns, isColoured())).join("\n"));
}

async function watch(options: TopOptions): Promise<void> {
  const endpoints = endpointsOf(options);
  if (endpoints.length === 0) throw nothingRuns(options.directory);
  const screen = new Screen((text) => void process.stdout.write(text), isColoured());
  let screenState: ScreenState = INITIAL_SCREEN_STATE;
  let known: Known | null = null;
  let lost: string | null = null;
  const draw = (): void => {
    const size = sizeOf(process.stdout);
    const old =
      lost === null || known === null ? lost : `${lost} Shown: ${Math.round((Date.now() - known.atMs) / 1_000)} s old.`;
    screen.draw(picture(known, screenState, size, old), size);
  };
  const watched = new Watch(endpoints, {
    onKnown: (next) => {
      known = next;
      draw();
    },
    onLost: (why) => {
      const isNews = why !== lost;
      lost = why;
      if (isNews || why !== null) draw();
    },
  });
  const onKey = (_text: string | undefined, key: Key): void => {
    const next = afterKey(screenState, key, Math.max(1, sizeOf(process.stdout).rows - 10));
    if (next === null) return watched.stop();
    screenState = next;
    draw();
  };
  const stop = (): void => watched.stop();
  emitKeypressEvents(process.stdin);
  if (process.stdin.isTTY) process.stdin.setRawMode(true);
  process.stdin.on("keypress", onKey).resume();
  // A closed terminal rejects writes.
  process.stdout.on("resize", draw).on("error", stop);
  for (const signal of ["SIGTERM", "SIGHUP", "SIGINT"] as const) process.once(signal, stop);
  draw();
  try {
    await watched.run();
  } finally {
    process.stdin.off("keypress", onKey).pause();
    if (process.stdin.isTTY) process.stdin.setRawMode(false);
    process.stdout.off("resize", draw);
    screen.close();
  }
}
