import type { Lab } from "../../src/lab/lab.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { sh } from "../support/sh.ts";
import type { Shell } from "./examples.ts";

/** Text on a page, and what it is in the lab. */
export type Spelling = readonly [onPage: string, inLab: string];

/** Output with the spellings of the page. In a table, a cell keeps its width. */
export function asOnPage(printed: string, spellings: readonly Spelling[]): string {
  const respelled = (text: string): string =>
    spellings.reduce((rest, [onPage, inLab]) => rest.replaceAll(inLab, onPage), text);
  return respelled(printed.replaceAll(/\S+(?: \S+)*(?= {2})/g, (cell) => respelled(cell).padEnd(cell.length)));
}

/** Real machines have a default route, by which Muster recognizes the network of the clients. */
export async function addGateways({ hosts }: Lab): Promise<void> {
  for (const host of hosts) await sh(host, "ip route add default via 10.77.0.250");
}

/** Does what a reader does: uses the lab's subnets and disks, pastes the last join token, and cuts the power. */
export function shellOf(lab: Lab, more: readonly Spelling[] = []): Shell {
  const spellings: readonly Spelling[] = [["10.0.0.", "10.77.0."], ["10.1.0.", "10.78.0."], ...more];
  let token = "";
  return async (command, host) => {
    if (command.startsWith("poweroff")) return lab.powerOff(host).then(() => ({ code: 0, stdout: "", stderr: "" }));
    const typed = spellings.reduce((text, [onPage, inLab]) => text.replaceAll(onPage, inLab), command);
    const result = await lab.host(host).run(["sh", "-c", `cd /srv; ${typed.replace(/\bTOKEN\b/, token)}`], {
      timeoutMs: 2 * PATIENCE_MS,
    });
    token = /muster-join-\S+/.exec(result.stdout)?.[0] ?? token;
    return { ...result, stdout: asOnPage(result.stdout, spellings) };
  };
}
