import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { completionScripts } from "../../src/cli/completion-scripts.ts";
import { MUSTER } from "../endtoend/support/sandbox.ts";
import { until } from "../endtoend/support/until.ts";
import { FacadeOfCore } from "../unit/api/facade.ts";
import { serveLocally } from "../unit/api/local-api.ts";

/**
 * Keys are typed in real shells, at a terminal that util-linux' `script` makes, and the command that results is
 * checked.
 */

const directory = mkdtempSync(join(tmpdir(), "muster-shells-"));
const socket = join(directory, "api.sock");
let close = (): Promise<void> => Promise.resolve();

before(async () => {
  const facade = new FacadeOfCore();
  for (const name of ["Cluster Group", "web", "webshop"]) await facade.command({ verb: "group.create", name });
  close = await serveLocally(facade, socket);
  // Completion calls the real command. The entered command only prints its arguments.
  const program = join(directory, "muster");
  writeFileSync(
    program,
    `#!/bin/sh
case "$1" in complete) exec ${process.execPath} --disable-warning=ExperimentalWarning ${MUSTER} "$@" ;; esac
{ for word; do printf '[%s]' "$word"; done; echo; } >> "$GIVEN"
`,
  );
  chmodSync(program, 0o755);
  for (const [shell, text] of Object.entries(completionScripts))
    writeFileSync(join(directory, `_muster.${shell}`), text);
  mkdirSync(join(directory, "zsh"));
  writeFileSync(join(directory, "zsh", "_muster"), completionScripts.zsh);
});
after(async () => {
  await close();
  rmSync(directory, { recursive: true });
});

/** How each shell is started and set up, as by its Debian package. */
const SHELLS = {
  bash: { start: "bash --norc --noprofile -i", first: `. ${directory}/_muster.bash` },
  zsh: {
    start: "zsh -f -i",
    first: `fpath=(${directory}/zsh $fpath); autoload -Uz compinit; compinit -u -d ${directory}/dump`,
  },
  fish: { start: "fish --no-config -i", first: `source ${directory}/_muster.fish` },
} as const;

/** @param lines what is typed after "muster " @returns the words that the command was given each time */
async function typed(shell: keyof typeof SHELLS, lines: readonly string[]): Promise<readonly string[]> {
  const { start, first } = SHELLS[shell];
  const given = join(mkdtempSync(join(directory, "given-")), "words");
  const terminal = spawn("script", ["--quiet", "--command", start, "/dev/null"], {
    env: {
      PATH: `${directory}:/usr/bin:/bin`,
      HOME: directory,
      TERM: "dumb",
      MUSTER_CONNECT: `unix:${socket}`,
      GIVEN: given,
    },
    stdio: ["pipe", "pipe", "ignore"],
  });
  terminal.stdout.resume();
  const ended = new Promise((resolve) => terminal.on("close", resolve));
  terminal.stdin.write([first, ...lines.map((keys) => `muster ${keys}`), "exit", ""].join("\n"));
  await ended;
  return readFileSync(given, "utf8").trim().split("\n");
}

const BECOMES: Readonly<Record<string, string>> = {
  "role rest\twebs\t": "[role][restart][webshop]",
  "role show Clu\t": "[role][show][Cluster Group]",
  "role set web --pref\tn1,n2": "[role][set][web][--preferred-owners][n1,n2]",
  "role set web Prio\t5": "[role][set][web][Priority=5]",
  "events --role webs\t": "[events][--role][webshop]",
  "events --level war\t": "[events][--level][warning]",
};

for (const shell of Object.keys(SHELLS) as (keyof typeof SHELLS)[])
  test(`the tab key in ${shell}: verbs, names, also with blanks, options, their values and properties`, async () => {
    // Names are not waited for for long: a busy machine may need another try.
    await until("the words to be completed", async () => {
      const found = await typed(shell, Object.keys(BECOMES));
      if (found.join("\n") !== Object.values(BECOMES).join("\n")) throw new Error(found.join("\n"));
      return true;
    });
  });

test("without a cluster the key prints nothing, and does not wait long for names", async () => {
  const child = spawn(process.execPath, [MUSTER, "complete", "role", "show", ""], {
    env: { ...process.env, MUSTER_CONNECT: `unix:${directory}/none.sock` },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const output: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (part: Buffer) => output.push(part));
  const code = await new Promise((resolve) => child.on("close", resolve));
  assert.deepEqual([code, Buffer.concat(output).toString()], [0, ""]);
});
