import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { createApi } from "../../../src/api/server.ts";
import { lineText } from "../../../src/cli/top/cells.ts";
import { afterKey } from "../../../src/cli/top/keys.ts";
import { INITIAL_SCREEN_STATE, picture } from "../../../src/cli/top/picture.ts";
import type { Known, ScreenState } from "../../../src/cli/top/picture.ts";
import { Watch } from "../../../src/cli/top/watch.ts";
import { ClusterClient } from "../../../src/client/cluster-client.ts";
import type { ClusterEvent } from "../../../src/model/events.ts";
import { createLocalServer } from "../../../src/platform/http/http-server.ts";
import { until } from "../../support/until.ts";
import { FacadeOfCore } from "../api/facade.ts";
import { serveLocally } from "../api/local-api.ts";

const MUSTER = fileURLToPath(new URL("../../../bin/muster.js", import.meta.url));
const SIZE = { columns: 80, rows: 24 };

async function withApi(run: (facade: FacadeOfCore, directory: string) => Promise<void>): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "muster-top-"));
  const ends: (() => Promise<void>)[] = [];
  try {
    const facade = new FacadeOfCore();
    for (const name of ["n1", "n2"]) {
      mkdirSync(join(directory, "nodes", name), { recursive: true });
      ends.push(await serveLocally(facade, join(directory, "nodes", name, "api.sock")));
    }
    await run(facade, directory);
  } finally {
    for (const end of ends) await end();
    rmSync(directory, { recursive: true });
  }
}

async function knownOf(directory: string): Promise<Known> {
  const client = new ClusterClient({ socket: join(directory, "nodes", "n1", "api.sock") });
  const [cluster, nodes, roles, events] = await Promise.all([
    client.ask("cluster show"),
    client.ask("node list"),
    client.ask("role list"),
    client.get<ClusterEvent[]>("/v1/events"),
  ]);
  return { cluster, nodes, roles, events, atMs: 0 };
}

const textOf = (
  known: Known | null,
  screenState: ScreenState = INITIAL_SCREEN_STATE,
  size = SIZE,
  lost: string | null = null,
): string[] => picture(known, screenState, size, lost).map((line) => lineText(line, size.columns, false));

describe("muster top", () => {
  test("fits every terminal, worst first, whatever there is to show", () =>
    withApi(async (facade, directory) => {
      for (let number = 0; number < 40; number++) {
        const name = `role${String(number).padStart(2, "0")}`;
        await facade.command({ verb: "group.create", name });
        if (number !== 7) continue;
        const program = { name: "p", group: name, type: "Generic Application" } as const;
        await facade.command({ verb: "resource.create", ...program, privateProperties: { CommandLine: "serve" } });
        await facade.command({ verb: "group.online", group: name });
      }
      const known = await knownOf(directory);
      for (const size of [SIZE, { columns: 200, rows: 60 }, { columns: 20, rows: 5 }, { columns: 80, rows: 1 }]) {
        const lines = textOf(known, INITIAL_SCREEN_STATE, size);
        assert.ok(lines.length <= size.rows, `${lines.length} lines in ${size.rows} rows`);
        assert.ok(lines.every((line) => line.length <= size.columns));
      }
      const lines = textOf(known);
      const first = lines.findIndex((line) => line.startsWith("  ROLE")) + 1;
      assert.match(lines[first]!, /role07 +Online +n\d/, "what runs comes before what is stopped on purpose");
      assert.match(lines.at(-1)!, /^q quit/);
      assert.match(textOf(known, { ...INITIAL_SCREEN_STATE, filter: "ROLE33" }).join("\n"), /role33/);
      assert.match(
        textOf(known, { ...INITIAL_SCREEN_STATE, skipped: 1_000 }).join("\n"),
        /role39/,
        "the end is the end",
      );
      assert.match(textOf(known, INITIAL_SCREEN_STATE, SIZE, "The node is gone.")[1]!, /^The node is gone/);
    }));

  test("a text from elsewhere is no command to the terminal", () =>
    withApi(async (_facade, directory) => {
      const known = await knownOf(directory);
      const events = [{ ...known.events[0]!, text: "red \u001B[2J\u0007 alert" }];
      // oxlint-disable-next-line no-control-regex -- this is what must not come out
      assert.doesNotMatch(textOf({ ...known, events }).join(""), /[\u0000-\u001f]/);
    }));

  test("keys: filter, sort, scroll, end", () => {
    const press = (screenState: ScreenState, ...sequences: string[]): ScreenState | null =>
      sequences.reduce<ScreenState | null>(
        (now, sequence) => now && afterKey(now, { sequence, name: NAMES[sequence] ?? sequence }, 10),
        screenState,
      );
    const NAMES: Readonly<Record<string, string>> = { "\r": "return", "\u001B": "escape", "\u001B[B": "down" };
    assert.deepEqual(press(INITIAL_SCREEN_STATE, "/", "q", "s", "\r"), { ...INITIAL_SCREEN_STATE, filter: "qs" });
    assert.deepEqual(press(INITIAL_SCREEN_STATE, "/", "q", "\u001B"), INITIAL_SCREEN_STATE);
    assert.equal(press(INITIAL_SCREEN_STATE, "\u001B[B", "\u001B[B")!.skipped, 2);
    assert.equal(press(INITIAL_SCREEN_STATE, "s")!.order, "name");
    assert.equal(press(INITIAL_SCREEN_STATE, "q"), null);
    assert.equal(afterKey(INITIAL_SCREEN_STATE, { name: "c", ctrl: true }, 10), null);
  });

  test("continues at another node when the answering one is gone, and reports the gap", () =>
    withApi(async (facade, directory) => {
      const socket = join(directory, "first.sock");
      const api = await createApi(facade, { token: "t" });
      await api.ready();
      const server = createLocalServer(api);
      await new Promise<void>((resolve) => server.listen(socket, resolve));
      const reported: string[] = [];
      const untilShown = (what: string) =>
        until(
          () => `'${what}' is in ${reported.join(", ")}`,
          () => reported.includes(what),
          { limitMs: 60_000 },
        );
      const second = join(directory, "second.sock");
      const watch = new Watch([{ socket }, { socket: second }], {
        onKnown: ({ roles }) => void reported.push(`${roles.length} roles`),
        onLost: (why) => void reported.push(why === null ? "found" : "lost"),
      });
      const ended = watch.run();
      await untilShown("0 roles");
      server.close();
      server.closeAllConnections();
      await untilShown("lost");
      await facade.command({ verb: "group.create", name: "web" });
      const end = await serveLocally(facade, second);
      await untilShown("1 roles");
      watch.stop();
      await ended;
      await end();
      await api.close();
    }));

  test("in a real terminal: follows changes, is resized, and leaves it as it was", () =>
    withApi(async (facade, directory) => {
      const node = `${process.execPath} --disable-warning=ExperimentalWarning`;
      const command = `tty; stty rows 24 cols 80; ${node} ${MUSTER} top --directory ${directory}; echo ended $?`;
      const child = spawn("script", ["-qfc", command, "/dev/null"], { stdio: ["pipe", "pipe", "inherit"] });
      let written = "";
      child.stdout.on("data", (bytes: Buffer) => (written += bytes.toString().replaceAll("\u001B", "ESC")));
      const shows = async (what: RegExp): Promise<void> => {
        for (const untilMs = Date.now() + 60_000; !what.test(written); await new Promise((r) => setTimeout(r, 20)))
          if (Date.now() > untilMs || child.exitCode !== null) assert.fail(`no ${String(what)} in: ${written}`);
      };
      await shows(/test is/);
      await facade.command({ verb: "group.create", name: "brand-new" });
      await shows(/brand-new/);
      const terminal = /\/dev\/pts\/\d+/.exec(written)![0];
      written = "";
      spawn("stty", ["-F", terminal, "rows", "12", "cols", "60"]);
      await shows(/ESC\[12;1H[^\n]*q quit/);
      child.stdin.write("q");
      await shows(/ESC\[\?1049l[^]*ended 0/);
      child.stdin.end();
    }));
});
