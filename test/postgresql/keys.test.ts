import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../support/until.ts";
import { ADDRESS, PROGRAMS, ROLE, Site } from "./support/site.ts";

const KEY_FILE = "/run/muster-postgresql/5432/credential.pem";

test("only members log in with a role's key, and rotate-keys replaces it while a client writes", async (t) => {
  await Site.with({ nodes: 3 }, async (site) => {
    await site.createRole("", 1);
    await site.untilComplete(1);
    const login = (node: string, key: string): Promise<string> =>
      site.sh(
        node,
        `umask 077; echo '${key}' > /run/key.pem
        ${PROGRAMS}/psql -XAtw -c "select 'admitted'" "host=${ADDRESS} dbname=postgres user=muster_replication \
          sslmode=require sslcert=/run/key.pem sslkey=/run/key.pem" 2>&1 || true`,
      );
    const starts = () => Promise.all(["n1", "n2"].map((node) => site.sql(node, "select pg_postmaster_start_time()")));
    const old = await site.sh("n1", `cat ${KEY_FILE}`);
    assert.equal(await login("n2", old), "admitted");
    assert.match(await login("n3", old), /pg_hba.conf rejects/);

    const before = await starts();
    await site.step(t, "rotate-keys", async () => void (await site.muster("cluster rotate-keys")));
    const fresh = await site.sh("n1", `cat ${KEY_FILE}`);
    assert.match(await login("n2", old), /unknown ca/);
    assert.equal(await login("n2", fresh), "admitted");
    assert.deepEqual(await starts(), before);
    assert.doesNotMatch(await site.muster(`postgresql show ${ROLE}`), /pending/i);

    await site.step(t, "a new member becomes the primary", async () => {
      await site.muster(`replica add ${ROLE} n3`);
      await until("n3 takes over", async () => (await site.try(`role move ${ROLE} --to n3`)).code === 0, {
        everyMs: 1_000,
      });
    });
    await site.muster(`replica remove ${ROLE} n2`);
    await until("n2 is refused", async () => /pg_hba.conf rejects/.test(await login("n2", fresh)));
  });
});
