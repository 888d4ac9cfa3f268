import assert from "node:assert/strict";
import { install } from "../../../scripts/testing/packages.ts";
import { WHOLE_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { PASSWORD } from "../../files/smb.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { Client } from "../client.ts";
import { witnessCredentials } from "../deployments/witness.ts";
import { PROFILE } from "../site.ts";
import { BUILD_IMAGE, IMAGE } from "./ledger-image.ts";
import { GIB, report } from "./pool-site.ts";
import { aptInstall, checkWrites, DETECTION_TIME, musterOn, reboot, sh, until, untilRecovered } from "./whole-site.ts";

/**
 * What the tutorial lacks, on whole machines and with the commands of the how-to pages: a replicated database, a share,
 * containers and a balanced address. Each must survive everyday changes, and return after a reboot of one node and of
 * both.
 */

const ENDPOINTS = {
  orders: { protocol: "postgresql", address: "10.77.0.70" },
  files: { protocol: "smb", address: "10.77.0.61" },
  pair: { protocol: "ledger", address: "10.77.0.64" },
  app: { protocol: "ledger", address: "10.77.0.63" },
} as const;
const BALANCED = "10.77.0.80";
const PACKAGES = "muster-postgresql muster-file-server muster-containers nginx busybox-static";

/** Clients reach `front`, which finds `store` by its name. */
const COMPOSE_FILE = `services:
  store: { image: ${IMAGE}, init: true, volumes: ["numbers:/data"] }
  front:
    image: ${IMAGE}
    init: true
    command: nc -ll -p 80 -e nc store 8080
    ports: ["8080:80"]
    pids_limit: 40
    depends_on: [store]
volumes: { numbers: {} }
`;

async function createRoles(lab: Lab, [n1, n2]: readonly [LabHost, LabHost]): Promise<void> {
  const muster = musterOn(n1);
  const { orders, files, app, pair } = ENDPOINTS;
  await muster(`cluster set DetectionTime=${DETECTION_TIME}`);
  // It has no gateway, by which Muster would recognize the clients' network.
  await muster("network set 'Network 1' Role=both");
  await muster(`witness set daemon Address=10.77.0.3:3345 ${await witnessCredentials(lab.host("witness"))}`);
  await muster("pool create main --device n1:/dev/ubdb --device n2:/dev/ubdb");
  const rules = "'AccessRules=local all all peer,host all all samenet trust'";
  await muster(`role create orders --template postgresql --replicas 1 --address ${orders.address} ${rules}`);
  await sh(n2, `psql -X -h ${orders.address} -U postgres -c 'create table ledger (id bigint primary key)'`);
  await muster(`role create files --template file-server --size 1G --address ${files.address}`);
  await muster("share user add alice --password-file -", PASSWORD);
  await muster("share add docs --write everyone");
  await sh(n2, "base64 -d | podman load", { input: await sh(n1, BUILD_IMAGE) });
  await muster(`role create app --image ${IMAGE} --address ${app.address} --port 8080 --size 1G`);
  await sh(n1, "cat > /root/compose.yaml", { input: COMPOSE_FILE });
  await muster(
    `role create pair --compose /root/compose.yaml --address ${pair.address} --size 1G --preferred-owners n1`,
  );
}

/** What needs the controllers of cgroup v2, or the Podman of this Debian. test/containers has the other canaries. */
async function checkConfinement(node: LabHost): Promise<void> {
  report(await sh(node, "podman --version"));
  const id = await sh(node, "podman ps --no-trunc --format '{{.ID}} {{.Command}}' | sed -n 's/ .*store 8080//p'");
  const inside = (script: string): Promise<string> =>
    sh(node, `podman exec -i -u 0 ${id} sh 2>&1 || :`, { input: script });
  assert.match(await inside("cat /proc/self/uid_map"), /^\s*0\s+\d{10}\s+65536$/);
  assert.match(await inside("echo 0 > /sys/fs/cgroup/cgroup.freeze"), /Read-only|denied/);
  assert.match(await inside("busybox mknod /made b 7 0"), /not permitted/);
  assert.doesNotMatch(await inside("cat /proc/net/unix"), /@/);
  assert.match(await inside("for n in $(busybox seq 50); do sleep 3 & done; wait"), /can't fork/);
  report("The container is confined.");
}

/** One change of each kind that the change matrix makes on stand-ins. */
async function change(node: LabHost): Promise<void> {
  const muster = musterOn(node);
  for (const role of Object.keys(ENDPOINTS)) await muster(`role rename ${role} ${role}2`);
  await muster("share rename docs papers");
  await muster("share rename papers docs");
  await muster("cluster rotate-keys");
  await muster("disk grow app2-data --size 2G");
  await sh(node, "muster cluster export > /root/cluster.yaml");
  await muster("resource set 'orders2 database' Settings+=max_connections=120");
  await muster("role restart orders2");
  await muster("resource set 'app2 container' Environment+=MODE=new");
  await muster("role restart app2");
  await muster("cluster apply /root/cluster.yaml --delete --restart");
  await sh(node, "sed -i 's/pids_limit: 40/environment: [MODE=new]/' /root/compose.yaml");
  await muster("role update pair2 --compose /root/compose.yaml");
}

async function balance([n1, n2]: readonly [LabHost, LabHost]): Promise<void> {
  for (const node of [n1, n2]) await sh(node, "hostname > /var/www/html/index.html");
  await sh(n1, `muster nlb create --adapter eth0 --address ${BALANCED}/24`);
  await sh(n1, "muster nlb rule set 80 --ports 80 --protocol tcp --affinity none");
  await sh(n2, `muster nlb join ${await sh(n1, "muster nlb token")} --adapter eth0`);
}

/** Waits until 30 requests in a row are answered, and both nodes have answered some. */
async function checkBalanced({ client }: Lab): Promise<void> {
  const script = `for request in $(seq 30); do curl --silent --show-error --max-time 10 http://${BALANCED}/; done`;
  const check = async (): Promise<boolean> => {
    assert.deepEqual(new Set((await sh(client, script)).split("\n")), new Set(["n1", "n2"]));
    return true;
  };
  await until("the address is balanced", check, { ignoresErrors: true });
  report("Both nodes answer at the balanced address.");
}

install([...WHOLE_PROGRAMS, "../lib/python3/dist-packages/impacket"]);
const kernel = { whole: {}, storage: "drbd", disks: [20 * GIB], progress: report } as const;
await withLab({ hosts: ["n1", "n2", "witness"], kernel }, async (lab) => {
  report(`The machines of the lab '${lab.name}' have installed Muster.`);
  const nodes = [lab.host("n1"), lab.host("n2")] as const;
  await sh(lab.host("witness"), "systemctl enable --now muster-witness");
  await Promise.all(nodes.map((node) => aptInstall(node, PACKAGES)));
  await formCluster(lab, PROFILE, nodes);
  await createRoles(lab, nodes);
  await balance(nodes);
  const clients = Object.entries(ENDPOINTS).map(([role, endpoint]) => ({
    role,
    client: new Client(lab.client, { ...endpoint, isPatient: true }),
  }));
  const check = async (): Promise<void> => {
    await untilRecovered(nodes);
    for (const { role, client } of clients) await checkWrites(role, client);
    await checkBalanced(lab);
    for (const node of nodes) assert.equal(await sh(node, "ss -Hlntu sport = :111"), "", "rpcbind listens");
  };
  await check();
  await checkConfinement(nodes[0]);
  await change(nodes[0]);
  await check();
  for (const hosts of [[nodes[0]], nodes]) {
    report(`Rebooting ${hosts.map(({ name }) => name).join(" and ")}.`);
    await reboot(...hosts);
    await check();
  }
});
