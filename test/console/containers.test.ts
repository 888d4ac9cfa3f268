import assert from "node:assert/strict";
import { test } from "node:test";
import { ContainerSite } from "../containers/support.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { withDesk } from "./support/desk.ts";

test("a compose file is pasted, and later a changed one", (context) =>
  ContainerSite.with(context, ["data"], (lab) =>
    withDesk(lab.site.cluster.lab, async (visit) => {
      const image = await lab.publish("web:1", 'echo "$GREETING" >> /www/page; exec httpd -f -p 80 -h /www');
      const fileWith = (more: string): string => `services:
  web:
    image: ${image}
    environment: { GREETING: "\${GREETING}" }
    ports: ["80:80"]
    volumes: [www:/www]
    init: true
    ${more}
volumes: { www: {} }`;
      const untilServed = (page: string): Promise<void> =>
        lab.until(`the page is ${page}`, async () => (await lab.get("n3", `http://${lab.address(200)}/page`)) === page);
      const root = await visit(((await lab.site.post("n1", "/session/link")) as { readonly url: string }).url);
      root.page.setDefaultTimeout(PATIENCE_MS);
      await root.reads("3 of 3 nodes up");

      await root.goto("/roles");
      await root.choose("Create role");
      await root.enter({ Name: "shop", Type: "compose", "IP address": lab.address(200) });
      await root.enter({ "Cluster disk": "data", Variables: "GREETING=hello, you" });
      await root.enter({ "Compose file": fileWith("pid_limit: 9") });
      await root.reads(/line 8.*pid_limit/i);
      await root.enter({ "Compose file": fileWith("") });
      await root.confirm("Create role", "Publish port 80 of web");
      await untilServed("hello, you");

      await root.goto("/roles/shop");
      await root.choose("Update from compose file");
      await root.enter({ "Compose file": fileWith("hostname: shop"), Variables: "GREETING=again" });
      await root.accessible();
      await root.confirm("Update from compose file", "Restart web");
      await untilServed("hello, you\nagain");
      assert.deepEqual(root.complaints, []);
    }),
  ));
