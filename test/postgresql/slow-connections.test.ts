import { test } from "node:test";
import { ADDRESS, ROLE, Site } from "./support/site.ts";

test("a replica becomes complete although each connection to it takes a second", () =>
  Site.with({ nodes: 2 }, async (site) => {
    const shape = `--address ${ADDRESS} --replicas 1 ${await site.template()}`;
    await site.muster(`role create ${ROLE} ${shape} Settings=pre_auth_delay=1`);
    await site.untilComplete();
  }));
