import { execFile } from "node:child_process";
import { globSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { PageFile, Pages } from "../http/pages.ts";
import { isSource, packageUrl } from "../platform/programs.ts";

/** The source of the console's files. A package includes them; a clone builds them on the first request. */

const BUILD_LIMIT_MS = 60_000;

export interface ConsoleFiles {
  /** Where a clone keeps what it has made. */
  directory(): string;
  /** That of a node, or of a host that balances load and is no node. */
  readonly document: "index.html" | "balancing.html";
  /** Origins of the other consoles of the cluster. */
  mayAsk(): readonly string[];
}

export function consolePages({ directory: own, document, mayAsk }: ConsoleFiles): Pages {
  const made = isSource ? new MadeFromSources(own) : null;
  const installed = isSource ? "" : fileURLToPath(packageUrl("dist/console"));
  const directory = (): string => made?.directory ?? installed;
  return {
    document: async () => {
      await made?.upToDate();
      return (await read(join(directory(), document)))!;
    },
    asset: (name) => read(join(directory(), "assets", name)),
    worker: {
      path: "/elsewhere.js",
      file: () => read(join(directory(), "elsewhere.js")),
      mayAsk,
    },
  };
}

async function read(path: string): Promise<PageFile | null> {
  try {
    const [body, brotli] = await Promise.all([readFile(path), readFile(`${path}.br`).catch(() => null)]);
    return { body, brotli };
  } catch {
    return null;
  }
}

class MadeFromSources {
  readonly #directory: () => string;
  #of = 0;
  #making: Promise<unknown> = Promise.resolve();

  constructor(directory: () => string) {
    this.#directory = directory;
  }

  get directory(): string {
    return this.#directory();
  }

  /** In a process of its own: a node must not wait for it. @throws Error what is wrong with the sources */
  async upToDate(): Promise<void> {
    const root = fileURLToPath(packageUrl("src/console/"));
    const newest = Math.max(...globSync("**/*", { cwd: root }).map((file) => statSync(join(root, file)).mtimeMs));
    if (newest > this.#of) {
      this.#of = newest;
      const script = fileURLToPath(packageUrl("scripts/build-console.ts"));
      this.#making = promisify(execFile)(process.execPath, [script, this.directory], { timeout: BUILD_LIMIT_MS });
    }
    try {
      await this.#making;
    } catch (error) {
      this.#of = 0;
      throw new Error(`The console could not be made from its sources. Run: npm ci\n\n${String(error)}`, {
        cause: error,
      });
    }
  }
}
