import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { parseCommandLine } from "../../src/model/parsing/command-line.ts";
import type { LabCluster } from "../lab/support/cluster.ts";
import { withPassword } from "./smb.ts";

/** The commands of each section of a how-to page, by heading. Commands with a prompt are left to test/tutorials. */
export function sectionsOf(page: string): Map<string, string[]> {
  const text = readFileSync(new URL(`../../docs/how-to/${page}`, import.meta.url), "utf8");
  const sections = new Map<string, string[]>();
  for (const section of text.split(/^## /m).slice(1)) {
    const lines = section.replaceAll("10.0.0.", "10.77.0.").split("\n");
    const commands = lines.filter((line) => line.startsWith("muster "));
    if (commands.length > 0) sections.set(lines[0]!, commands);
  }
  return sections;
}

/** Runs the commands of a page in docs/, section by section, with the addresses of the lab. */
export class HowTo {
  readonly #cluster: LabCluster;
  readonly #sections: Map<string, string[]>;

  constructor(cluster: LabCluster, page: string) {
    this.#cluster = cluster;
    this.#sections = sectionsOf(page);
  }

  /** The headings of the sections whose commands have not been run. */
  get left(): string[] {
    return [...this.#sections.keys()];
  }

  /** @param password for the commands that ask for one @returns the output of each command */
  async run(heading: string, password?: string): Promise<string[]> {
    const commands = this.#sections.get(heading);
    assert.ok(commands !== undefined, `there is no section '${heading}' with commands`);
    this.#sections.delete(heading);
    const outputs: string[] = [];
    for (const line of commands) {
      const args = parseCommandLine(line).slice(1);
      if (/user add|--new-password/.test(line)) await withPassword(this.#cluster, args, password);
      else outputs.push(await this.#cluster.muster("n1", ...args));
    }
    return outputs;
  }
}
