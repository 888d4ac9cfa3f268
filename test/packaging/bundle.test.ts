import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";
import { advisoriesOf, librariesOf, sbomOf } from "../../scripts/bundled-packages.ts";
import type { Sbom } from "../../scripts/bundled-packages.ts";
import { withoutUnused } from "../../scripts/unused-modules.ts";

const root = join(import.meta.dirname, "..", "..");

test("an import that is to be left out, but no longer exists, fails the build", async () => {
  const { plugin, check } = withoutUnused({ commander: ["node:child_process", "./renamed.js"] });
  const stdin = { contents: 'import "commander";', resolveDir: root };
  await build({ stdin, bundle: true, platform: "node", write: false, plugins: [plugin] });
  assert.throws(check, { message: "Update UNUSED in scripts/build.ts: commander does not import ./renamed.js" });
});

test("the audit reports advisories only for the copies that ship", () => {
  const files = ["fastify/fastify.js", "yaml/dist/index.js", "ajv/dist/ajv.js"].map((path) => `node_modules/${path}`);
  const sbom = JSON.parse(sbomOf(root, librariesOf(root, ["src/cli/main.ts", ...files]))) as Sbom;
  const via = [{ severity: "high", title: "A flaw", url: "https://advisories.example/1" }];
  const found = advisoriesOf(sbom, {
    vulnerabilities: {
      yaml: { nodes: ["node_modules/yaml"], via },
      ajv: { nodes: ["node_modules/some-tool/node_modules/ajv"], via },
      fastify: { nodes: ["node_modules/fastify"], via: ["pino"] },
      esbuild: { nodes: ["node_modules/esbuild"], via },
    },
  });
  assert.match(found.join("\n"), /^yaml [\d.]+: high: A flaw \(https:\/\/advisories\.example\/1\)$/);
});
