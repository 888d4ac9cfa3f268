import { connect } from "node:net";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";
import { MESSAGE_LENGTH_MAX, SCRIPT_KEY, SCRIPT_SOCKET, scriptEntries } from "./protocol.ts";
import type { ScriptCall, ScriptEntry, ScriptMessage } from "./protocol.ts";

/**
 * The process in which a Generic Script lives: `script-host-main FILE NAME=VALUE…`. It loads the module once, and calls
 * what the monitor asks for. What the script breaks is only this process.
 */

type Entry = () => unknown;

const [file = "", ...pairs] = process.argv.slice(2);
const key = process.env[SCRIPT_KEY] ?? "";
const socket = connect(process.env[SCRIPT_SOCKET] ?? "");
// The monitor has gone: so does the role.
socket.on("error", () => process.exit(1)).on("close", () => process.exit(1));

function send(message: ScriptMessage): void {
  socket.write(`${JSON.stringify(message).slice(0, MESSAGE_LENGTH_MAX)}\n`);
}

/** The object of the same name in Windows' script host; properties last as long as the script is loaded. */
const resource: Record<string, unknown> = {
  Name: process.env["MUSTER_RESOURCE"] ?? "",
  LogInformation: (text: unknown) => send({ kind: "log", text: String(text).slice(0, MESSAGE_LENGTH_MAX / 8) }),
  AddProperty: (name: string) => void (resource[name] ??= ""),
  RemoveProperty: (name: string) => void delete resource[name],
};
for (const pair of pairs) resource[pair.slice(0, pair.indexOf("="))] = pair.slice(pair.indexOf("=") + 1);
(globalThis as { Resource?: unknown }).Resource = resource;

try {
  const loaded = (await import(pathToFileURL(file).href)) as Record<string, unknown> & { default?: object };
  const found = { ...loaded.default, ...loaded } as Readonly<Record<string, unknown>>;
  const entries = new Map<ScriptEntry, Entry>();
  for (const name of scriptEntries) if (typeof found[name] === "function") entries.set(name, found[name] as Entry);
  createInterface({ input: socket }).on("line", (line) => {
    const { id, entry } = JSON.parse(line) as ScriptCall;
    void call(id, entries.get(entry));
  });
  send({ kind: "hello", key, entries: [...entries.keys()] });
} catch (error) {
  send({ kind: "broken", key, problem: messageOf(error) });
}

async function call(id: number, entry: Entry | undefined): Promise<void> {
  try {
    const value = await entry?.();
    send({ kind: "returned", id, value: typeof value === "boolean" || typeof value === "number" ? value : null });
  } catch (error) {
    send({ kind: "threw", id, problem: messageOf(error) });
  }
}

function messageOf(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).slice(0, MESSAGE_LENGTH_MAX / 8);
}
