import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Launcher } from "../endtoend/support/launcher.ts";
import { Sandbox } from "../endtoend/support/sandbox.ts";
import { openBrowser, Visitor } from "./support/browser.ts";

/**
 * Takes docs/console/demo.png, and prints the terminal of the demo: `node test/console/demo-picture.ts`. An
 * argument names a file for a picture of the Overview.
 */

const PICTURE = fileURLToPath(new URL("../../docs/console/demo.png", import.meta.url));
/** The chart shows a minute. */
const [BEFORE_MS, AFTER_MS] = [30_000, 20_000];

const sandbox = new Sandbox("127.0.0.100");
try {
  const demo = await Launcher.start(sandbox);
  await using browser = await openBrowser();
  const root = await Visitor.open(browser, /http:\S+#muster-once-\S+/.exec(demo.output)![0]);
  const client = await Visitor.open(browser, "http://127.0.0.100:8080/", { viewport: { width: 840, height: 600 } });
  await sleep(BEFORE_MS);
  await root.click("button", `Crash ${(await demo.group("web")).ownerNode}`);
  await sleep(AFTER_MS);
  await client.page.screenshot({ path: PICTURE });
  if (process.argv[2] !== undefined) await root.page.screenshot({ path: process.argv[2] });
  process.stdout.write(demo.output);
  await demo.interrupt();
} finally {
  await sandbox.dispose();
}
