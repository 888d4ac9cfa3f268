import { readdir, readFile } from "node:fs/promises";
import { INVENTORY_MAX } from "../../model/node-inventory.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { responses } from "../schemas/common.ts";

const UNIT_DIRECTORIES = ["/etc/systemd/system", "/usr/local/lib/systemd/system", "/lib/systemd/system"];
/** Not templates, which need an instance, and not the units of systemd and of the cluster. */
const UNIT = /^(?!systemd-|muster|corosync)(.*[^@])\.service$/;

const bounded = (names: readonly string[]): string[] => [...new Set(names)].sort().slice(0, INVENTORY_MAX);

async function namesIn(directories: readonly string[], pattern: RegExp): Promise<string[]> {
  const files = await Promise.all(directories.map((directory) => readdir(directory).catch(() => [])));
  return bounded(files.flat().flatMap((file) => pattern.exec(file)?.[1] ?? []));
}

/** Only those who may change settings need it. */
export function nodeInventoryRoutes(server: ApiServer): void {
  server.get(
    "/node-inventory",
    {
      config: { needs: "Full" },
      schema: {
        operationId: "nodeInventory",
        tags: ["node"],
        summary: "The services, accounts and fence agents of the responding node",
        response: responses("nodeInventory"),
      },
    },
    async () => ({
      units: await namesIn(UNIT_DIRECTORIES, UNIT),
      users: bounded((await readFile("/etc/passwd", "utf8").catch(() => "")).match(/^[^:\n]+(?=:)/gm) ?? []),
      fenceAgents: await namesIn(["/usr/sbin"], /^(fence_\w+)$/),
    }),
  );
}
