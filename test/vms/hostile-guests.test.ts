import assert from "node:assert/strict";
import { test } from "node:test";
import { EventCatalogue } from "../../src/model/events.ts";
import type { ClusterEvent, EventName } from "../../src/model/events.ts";
import { readProcess } from "../../src/platform/process-table.ts";
import { until } from "../storage/rounds/commands.ts";
import { VmSite } from "./support/site.ts";
import type { TestVm } from "./support/site.ts";

/** Root in a guest replaces qemu-ga, on a node that also runs an application and another guest. */

const NODE = "n1";
const APPLICATION = "sleep 98765";
/** Each reads requests from the agent's port, and writes to it. */
const AGENTS = [
  {
    name: "floods its agent's port with short lines",
    // An emulated processor is too slow for the small writes of yes.
    script: "yes | head -c 4194304 > /run/lines; while :; do dd if=/run/lines bs=1M; done &",
    warning: /guest agent sent more than \d+ (lines|KiB)/,
  },
  {
    name: "refuses every request with an object for a reason",
    script: `answer() { echo '{"error":{"desc":{"toString":0}},"id":'"\${1##*:}"; }`,
    warning: /guest agent sent an invalid answer to guest-ping/,
  },
] as const;
/** More than one, to show that the warning is not repeated. */
const REQUESTS = 4;

async function startHere(site: VmSite, name: string): Promise<TestVm> {
  const properties = { LooksAlivePollInterval: 500 };
  const vm = await site.createVm(name, { disk: "none", values: { HeartbeatTimeout: 0 }, properties });
  await site.muster("role", "move", name, "--to", NODE);
  assert.equal(await site.start(vm), NODE);
  return vm;
}

async function textsOf(site: VmSite, name: EventName, role?: string): Promise<string[]> {
  const query = { level: "warning", limit: "1000" };
  const events = await site.cluster.api(NODE).get<ClusterEvent[]>("/v1/events", { query });
  return events
    .filter(({ code, group }) => code === EventCatalogue[name].code && (role === undefined || group === role))
    .map(({ text }) => text);
}

/** The guest starts the new program when the old one has exited. It counts the requests in /run/requests. */
function replaceAgent(script: string): string {
  return `rm /bin/qemu-ga; touch /run/requests; cat > /bin/qemu-ga <<'END'
#!/bin/sh
exec <> "$4" >&0
answer() { :; }
${script}
while read -r request; do echo >> /run/requests; answer "$request"; done
END
chmod +x /bin/qemu-ga; kill $(pidof qemu-ga)`;
}

test("hostile guests", (t) =>
  VmSite.with({ hasCeph: false }, async (site) => {
    const host = site.lab.host(NODE);
    await site.muster("role", "create", "app", "--preferred-owners", NODE, "--", ...APPLICATION.split(" "));
    const neighbour = await startHere(site, "neighbour");
    const processIds = (): (number | null)[] =>
      [new RegExp(`^\\S*${APPLICATION}`), `-uuid ${neighbour.uuid}`].map((pattern) => host.processId(pattern));

    for (const [at, { name, script, warning }] of AGENTS.entries())
      await t.test(`a guest that ${name} gets one warning, and its neighbours keep their processes`, async () => {
        const hostile = await startHere(site, `hostile${at}`);
        const before = processIds();
        const monitors = [...before, host.processId(`-uuid ${hostile.uuid}`)].map((id) => readProcess(id!)!.parent);
        assert.equal(new Set(monitors).size, 1, "all three share a monitor");
        await hostile.guest.run(replaceAgent(script));
        await until("the new agent was asked several times", async () => {
          const requests = Number(await hostile.guest.attempt("wc -l < /run/requests", 5_000));
          return requests >= REQUESTS || String(processIds()) !== String(before);
        });
        const warnings = (): Promise<string[]> => textsOf(site, "ResourceWarning", hostile.name);
        assert.deepEqual(processIds(), before);
        await until("the warning", async () => (await warnings()).length > 0);
        assert.equal((await warnings()).length, 1);
        assert.match((await warnings())[0]!, warning);
        assert.deepEqual(await textsOf(site, "MonitorDied"), []);
        assert.deepEqual(processIds(), before);
      });
  }));
