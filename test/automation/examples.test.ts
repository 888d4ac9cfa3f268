import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { describeGroup } from "../../src/core/index.ts";
import { addServers } from "../unit/api/servers.ts";
import { openOffice, TOKEN } from "./cluster.ts";

/** Every example in the guide and the reference for scripts prints what follows it, in both languages. */

const root = join(import.meta.dirname, "..", "..");
const place = mkdtempSync(join(tmpdir(), "muster-examples-"));
after(() => rmSync(place, { recursive: true, force: true }));

const page = ["docs/how-to/automation.md", "docs/reference/automation.md"]
  .map((path) => readFileSync(join(root, path), "utf8"))
  .join("\n");
const blocks = [...page.matchAll(/^```(python|js|text)\n([^]*?)^```$/gm)].map(([, language = "", text = ""]) => ({
  language,
  text,
}));

const runners = {
  python: async (code: string, url: string) => run("python3", ["-W", "error", "-c", code], url),
  js: async (code: string, url: string) => {
    const file = join(place, "example.mjs");
    writeFileSync(file, code.replace('"muster-cluster/automation"', `"${root}/src/automation/index.ts"`));
    return run(process.execPath, ["--disable-warning=ExperimentalWarning", file], url);
  },
};

function run(program: string, args: readonly string[], url: string): Promise<string> {
  const env = {
    ...process.env,
    MUSTER_CONNECT: url,
    MUSTER_TOKEN: TOKEN,
    PYTHONPATH: join(root, "packaging/python"),
    PYTHONDONTWRITEBYTECODE: "1",
  };
  return new Promise((resolve) =>
    execFile(program, args, { env, timeout: 60_000, killSignal: "SIGKILL" }, (_, out, error) => resolve(out + error)),
  );
}

/** Lists look a little different in the two languages. */
const plain = (text: string): string => text.replaceAll("[ ", "[").replaceAll(" ]", "]");

test("the page has examples in both languages, each with what it prints", () => {
  assert.ok(blocks.length >= 3 * 7);
  blocks.forEach(({ language }, at) => assert.equal(language, ["python", "js", "text"][at % 3]));
});

for (let at = 0; at < blocks.length; at += 3)
  for (const language of ["python", "js"] as const) {
    const { text } = blocks[at + (language === "python" ? 0 : 1)]!;
    const title = page
      .slice(0, page.indexOf(text))
      .match(/^#+ .*$/gm)!
      .at(-1);
    test(`${title} in ${language}`, async () => {
      const { api, url, facade } = await openOffice();
      const stopServers = text.includes("FileServers") ? await addServers(facade) : null;
      // Produce changes for the examples that wait for them.
      const changing = setInterval(() => {
        if (!text.includes("Changes(")) return;
        const { state } = describeGroup(facade.state(), "web");
        void facade.command({ verb: state === "Offline" ? "group.online" : "group.offline", group: "web" });
      }, 200);
      try {
        assert.equal(plain(await runners[language](text, url)), plain(blocks[at + 2]!.text));
      } finally {
        clearInterval(changing);
        stopServers?.();
        await api.close();
      }
    });
  }
