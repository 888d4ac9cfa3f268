import type { NlbStatus } from "../../../../src/nlb/host/facade.ts";
import { sh, until } from "../../../storage/rounds/commands.ts";
import { Broken } from "../administrator.ts";
import { untilNone } from "../checks.ts";
import { HOME, SPARE } from "../scene.ts";
import type { Kind, Role, Scene } from "../scene.ts";
import { ledgerLine } from "./programs.ts";

/** The row of network load balancing. Each host has a server, and they append to one file. */

const RULE = "--protocol tcp --affinity none";

function startServer(scene: Scene, role: Role, host: string): Promise<unknown> {
  const line = ledgerLine("0.0.0.0", `${scene.site.shared}/${role.key}.numbers`);
  return sh(scene.host(host), `PORT=${role.port} setsid --fork ${line} < /dev/null > /dev/null 2>&1`);
}

async function usePort(scene: Scene, role: Role): Promise<void> {
  role.port = scene.freePort();
  for (const { name } of scene.runningHosts) await startServer(scene, role, name);
}

async function join({ admin }: Scene, host: string): Promise<void> {
  const { token } = JSON.parse(await admin.run("nlb token --json")) as { readonly token: string };
  await admin.run(`nlb join ${token} --adapter eth0`, host);
}

const hostsOf = ({ site, down }: Scene): string[] => site.nodes.filter((node) => node !== down);

/** @throws Broken unless exactly these hosts answer new connections */
async function checkAnswering(scene: Scene, { address, port }: Role, hosts = hostsOf(scene)): Promise<void> {
  const input = `import socket
for _ in range(60):
    with socket.create_connection(("${address}", ${port}), 2) as server:
        server.sendall(b"0\\n")
        print(server.recv(99).decode()[3:].split("-")[0])`;
  const isBalanced = async (): Promise<boolean> => {
    const seen = new Set((await sh(scene.site.lab.client, "/usr/bin/python3", { input })).trim().split("\n"));
    return seen.size === hosts.length && hosts.every((host) => seen.has(host));
  };
  await until(`${hosts.join(", ")} answer at ${address}:${port}`, isBalanced, {
    limitMs: 30_000,
    ignoresErrors: true,
  }).catch((error: Error) => {
    throw new Broken("effect", error.message);
  });
}

async function form(scene: Scene, role: Role): Promise<void> {
  await scene.admin.run(`nlb create --adapter eth0 --address ${role.address}/24`);
  await scene.admin.run(`nlb rule set ${role.port} --ports ${role.port} ${RULE}`);
  for (const host of hostsOf(scene)) if (host !== HOME) await join(scene, host);
  await checkAnswering(scene, role);
}

/** Adds an address, and checks it after `meanwhile`. */
async function withSecondAddress(scene: Scene, role: Role, meanwhile?: string): Promise<void> {
  const address = scene.freeAddress();
  await scene.admin.run(`nlb address add ${address}/24`);
  if (meanwhile !== undefined) await scene.admin.complete(meanwhile);
  await checkAnswering(scene, { ...role, address });
  await scene.admin.run(`nlb address remove ${address}`);
}

async function removeHost(scene: Scene, host: string): Promise<void> {
  await scene.admin.run(`nlb host drain ${host} --deadline 10s`);
  await scene.admin.run(`nlb host remove ${host}`);
}

/** A host that was down while its cluster was deleted returns as a cluster of its own, with this primary address. */
const LEFT_BEHIND = new WeakMap<Role, string>();

async function primaryAddress({ admin }: Scene): Promise<string> {
  return (JSON.parse((await admin.try("nlb status --json")).text) as NlbStatus).cluster.primaryAddress;
}

/** Follows the advice of `nlb destroy`. */
async function rejoin(scene: Scene, host: string, formerAddress: string): Promise<void> {
  if (formerAddress === (await primaryAddress(scene)))
    await untilNone("effect", 30_000, async () => {
      const { text } = await scene.admin.try("nlb status");
      return text.includes("belongs to another cluster") ? null : `the status does not name ${host}: ${text}`;
    });
  await scene.admin.run("nlb host remove", host);
  await join(scene, host);
}

export const balanced: Kind = {
  name: "balanced",
  covers: "nlb",
  types: [],
  async create(scene, role) {
    await usePort(scene, role);
    await form(scene, role);
    return { protocol: "ledger", address: role.address, port: role.port };
  },
  async afterBoot(scene, role, host) {
    await startServer(scene, role, host);
    await sh(scene.host(host), "systemctl start muster-nlb");
    const formerAddress = LEFT_BEHIND.get(role);
    if (LEFT_BEHIND.delete(role)) await rejoin(scene, host, formerAddress!);
  },
  ownChanges: {
    rename: (scene) => scene.admin.complete(`nlb set --full-name shop${scene.serial()}.example`),
    async address(scene, role) {
      // The first address identifies the cluster, and stays.
      const added = scene.freeAddress();
      await scene.admin.run(`nlb address add ${added}/24`);
      const address = scene.freeAddress();
      await scene.admin.complete(`nlb address set ${added} --to ${address}/24`);
      role.address = address;
      role.client.redirect({ address });
      await checkAnswering(scene, role);
    },
    async port(scene, role) {
      const moved = { ...role };
      await usePort(scene, moved);
      await scene.admin.complete(`nlb rule set ${role.port} --ports ${moved.port}`);
      role.port = moved.port;
      role.client.redirect({ port: role.port });
      await checkAnswering(scene, role);
    },
    second: (scene, role) => withSecondAddress(scene, role),
    async "export-apply"(scene, role) {
      await scene.admin.run("nlb export /run/nlb.yaml");
      await withSecondAddress(scene, role, "nlb apply /run/nlb.yaml");
    },
    async recreate(scene, role) {
      if (scene.down !== null && !LEFT_BEHIND.has(role)) LEFT_BEHIND.set(role, await primaryAddress(scene));
      await scene.admin.run("nlb destroy --force");
      await form(scene, role);
    },
    async "add-node"(scene, role) {
      await join(scene, SPARE);
      await checkAnswering(scene, role, [...hostsOf(scene), SPARE]);
      await removeHost(scene, SPARE);
      await checkAnswering(scene, role);
    },
    async "replace-node"(scene, role) {
      const host = hostsOf(scene).at(-1)!;
      await removeHost(scene, host);
      await checkAnswering(scene, role, hostsOf(scene).slice(0, -1));
      await join(scene, host);
      await checkAnswering(scene, role);
    },
    async "stop-start"(scene, role) {
      await scene.admin.run("nlb stop");
      await scene.admin.run("nlb start");
      await checkAnswering(scene, role);
    },
  },
};
