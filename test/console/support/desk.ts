import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { BrowserContextOptions } from "playwright-core";
import type { Lab } from "../../../src/lab/lab.ts";
import { passOn } from "../../lab/support/pass-on.ts";
import { openBrowser, Visitor } from "./browser.ts";

const PROXY = fileURLToPath(new URL("./proxy.ts", import.meta.url));

export type Visit = (link: string, options?: BrowserContextOptions) => Promise<Visitor>;

/** A browser whose connections come from the client machine of a lab, as from an administrator's desk. */
export async function withDesk(lab: Lab, body: (visit: Visit) => Promise<void>): Promise<void> {
  const proxy = lab.client.spawn([process.execPath, PROXY, "/run/proxy.sock"], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  await once(proxy.stdout!, "data");
  await using browser = await openBrowser();
  const door = await passOn(
    { host: "127.0.0.1", port: 0 },
    { path: join(`/proc/${lab.client.initProcessId}/root`, "run/proxy.sock") },
  );
  const server = `http://127.0.0.1:${(door.address() as AddressInfo).port}`;
  try {
    await body((link, options) =>
      Visitor.open(browser, link, { proxy: { server }, ignoreHTTPSErrors: true, ...options }),
    );
  } finally {
    door.close();
  }
}
