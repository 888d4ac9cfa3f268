import { test } from "node:test";
import { ADDRESS, ROLE, Site } from "./support/site.ts";

test("a role starts, gets its replica and moves, although each login takes longer than a query may", () =>
  Site.with({ nodes: 2 }, async (site) => {
    const shape = `--address ${ADDRESS} --replicas 1 ${await site.template()}`;
    await site.muster(`role create ${ROLE} ${shape} Settings=pre_auth_delay=3 --preferred-owners n1,n2`);
    await site.untilComplete();
    await site.muster(`role move ${ROLE} --to n2`);
    await site.untilComplete();
  }));
