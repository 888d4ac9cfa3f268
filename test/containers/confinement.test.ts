import assert from "node:assert/strict";
import { test } from "node:test";
import { portFilterText } from "../../src/platform/network/port-filter-rules.ts";
import { SERVICE_PATTERN } from "../lab/support/exits.ts";
import { MONITOR } from "../lab/support/faults.ts";
import { ContainerSite } from "./support.ts";

/** Each "cannot" of SECURITY.md, with a canary. Each case first shows that the canary can be reached from the node. */

const CANARY = "canary";
const SERVE = "echo served > /data/page; httpd -p 81 -h /data; exec httpd -f -p 80 -h /data";
const PRIVILEGED_PORT = 4_379;

async function files(lab: ContainerSite, inside: (script: string) => Promise<string>): Promise<void> {
  await lab.step("its root is an ordinary user of the node, and another one than that of the next role", async () => {
    const users = (await lab.sh("n1", "ps -o uid= -p $(pgrep -d, --full '^httpd -f')")).split(/\s+/).map(Number);
    assert.equal(new Set(users.filter((id) => id > 65_535)).size, 2);
    assert.equal(await inside("id -u"), "0");
  });

  await lab.step("a declared volume cannot name a path of the node", async () => {
    const image = await lab.publish("climbing:1", SERVE, ["VOLUME /../../var/lib/canary"]);
    assert.match(await lab.output(`role create climbing --image ${image} --disk spare`), /not a plain path/);
  });

  await lab.step("a link in a volume does not lead to the node after a restart", async () => {
    await inside("cd /data; mv a moved; mkdir a; ln -s /var/lib/canary a/b; ln -s /var/lib/canary link");
    await lab.output("role restart app");
    assert.doesNotMatch(await inside("cat /data/a/b/file /data/link/file /var/lib/canary/file"), /^canary$/m);
  });

  await lab.step("it cannot open a device of the node, from its image or from a volume", async () => {
    const device = lab.site.disk("spare").deviceOn("n1");
    assert.equal(await lab.sh("n1", `printf ${CANARY} > ${device}; head -c 6 ${device}`), CANARY);
    const image = await lab.publish("device:1", SERVE, [], `cp -a ${device} device`);
    assert.match(await lab.output(`role create device --image ${image}`), /has the device file "\/device"/);
    const pinned = `${image}@${await lab.sh("n1", `podman image inspect --format '{{.Digest}}' ${image}`)}`;
    await lab.muster("role create device");
    await lab.muster("resource create bridge --role device --type 'Container Network'");
    await lab.muster(`resource create box --role device --type Container --needs bridge Image=${pinned}`);
    assert.match(await lab.output("role start device"), /has the device file/);
    await lab.muster("role delete device --force");
    await lab.sh("n1", `cp -a ${device} $(dirname /srv/data/container/*/page)/device; chmod 666 /srv/data/*/*/device`);
    assert.match(await inside("ls -l /data/device; head -c 6 /data/device"), /^b.*\n.*denied/);
    assert.match(await inside("mknod /made b 7 0"), /not permitted/);
  });

  await lab.step("Podman can read the path of its control group, also where that is its only one", async () => {
    const groups = await lab.sh("n1", "cat /proc/$(pgrep --oldest --full '^httpd -f')/cgroup");
    assert.match(groups, /^0::[^:\n]*\.freezer[^:\n]*$/m);
  });

  await lab.step("it cannot leave its control group, or thaw it", async () => {
    const script = "echo $$ > /sys/fs/cgroup/cgroup.procs; echo 0 > /sys/fs/cgroup/cgroup.freeze; ls /sys/fs/cgroup/..";
    assert.equal((await inside(script)).match(/Read-only|denied/g)?.length, 2);
  });
}

async function network(lab: ContainerSite, inside: (script: string) => Promise<string>): Promise<void> {
  const get = (url: string): Promise<string> => inside(`timeout 2 wget -qO- ${url}`);
  const own = /inet (\S+)\//.exec(await inside("ip address show eth0"))![1]!;
  const gateway = own.replace(/\d+$/, "1");
  const other = /inet (\S+)\//.exec(await lab.inside("n1", "other", "ip address show eth0"))![1]!;

  await lab.step("it cannot reach the node's loopback address or its abstract sockets", async () => {
    await lab.sh("n1", "systemd-run busybox httpd -f -p 127.0.0.1:8099 -h /var/lib/canary");
    await lab.until("it listens", async () => (await lab.get("n1", "http://127.0.0.1:8099/file")) === CANARY);
    for (const host of ["127.0.0.1", gateway]) assert.doesNotMatch(await get(`http://${host}:8099/file`), /canary/);
    assert.match(await lab.sh("n1", "cat /proc/net/unix"), /@/);
    assert.doesNotMatch(await inside("cat /proc/net/unix"), /@/);
  });

  await lab.step("no machine and no other role reaches a port that is not published", async () => {
    assert.equal(await get(`http://${own}:81/page`), "served");
    assert.equal(await get(`http://${lab.address(201)}/page`), "served");
    for (const host of [other, lab.address(201)]) assert.doesNotMatch(await get(`http://${host}:81/page`), /served/);
    await lab.sh("n2", `ip route add ${own} via ${lab.address(1)}`);
    for (const host of [own, lab.address(200)]) assert.equal(await lab.get("n2", `http://${host}:81/page`), "");
  });

  await lab.step("it cannot reach a port that only the root of a node may use", async () => {
    const urls = [1, 2].map((last) => `http://${lab.address(last)}:${PRIVILEGED_PORT}/file`);
    for (const node of ["n1", "n2"])
      await lab.sh(node, `systemd-run busybox httpd -f -p ${PRIVILEGED_PORT} -h /var/lib/canary`);
    for (const url of urls) await lab.until("it is open without a filter", async () => (await get(url)) === CANARY);
    for (const [node, self, peer] of [
      ["n1", 1, 2],
      ["n2", 2, 1],
    ] as const) {
      const route = { address: lab.address(self), peers: [lab.address(peer)], adapters: ["eth0"] };
      await lab.sh(node, "nft -f -", portFilterText("test", [{ kind: "privileged", port: PRIVILEGED_PORT, route }]));
    }
    for (const url of urls) {
      assert.equal(await lab.get("n1", url), CANARY);
      assert.doesNotMatch(await get(url), /canary/);
    }
  });

  await lab.step("it cannot send from another address, even if it may configure its adapter", async () => {
    const counter = (name: string, address: string): string =>
      `add counter inet seen ${name};
      add rule inet seen input ip saddr ${address} icmp type echo-request counter name ${name};`;
    const rules = `add table inet seen; add chain inet seen input { type filter hook input priority 0; };
      ${counter("forged", lab.address(77))} ${counter("honest", lab.address(200))}`;
    await lab.sh("n2", "nft -f -", rules);
    const ping = `ping -c 1 -W 1 ${lab.address(2)}`;
    assert.match(
      await inside(`ip address add ${lab.address(77)}/32 dev eth0; ${ping} -I ${lab.address(77)}; ${ping}`),
      /1 packets transmitted.*1 packets transmitted/s,
    );
    assert.match(await lab.sh("n2", "nft list counters"), /forged \{\s+packets 0 .*honest \{\s+packets 1 /s);
  });
}

async function lease(lab: ContainerSite): Promise<void> {
  const { cluster } = lab.site;
  await lab.step("without a lease, its published port is closed even if nothing freezes it", async () => {
    const url = `http://${lab.address(200)}/page`;
    assert.equal(await lab.get("n3", url), "served");
    assert.equal(await lab.inside("n1", "app", `wget -qO- http://${lab.registry}/v2/`), "{}");
    // n3 keeps sending to n1, whichever node announces the address.
    const hardware = await lab.sh("n1", "cat /sys/class/net/eth0/address");
    await lab.sh("n3", `ip neighbour replace ${lab.address(200)} lladdr ${hardware} dev eth0 nud permanent`);
    for (const pattern of [/muster-guard/, MONITOR, SERVICE_PATTERN]) await cluster.lab.kill("n1", pattern, "SIGSTOP");
    await lab.until("the port is closed", async () => (await lab.get("n3", url)) === "");
    assert.equal(await lab.inside("n1", "app", "wget -qO- http://localhost/page"), "served");
    // The other direction has the role's address too.
    assert.doesNotMatch(await lab.inside("n1", "app", `timeout 2 wget -qO- http://${lab.registry}/v2/`), /\{\}/);
  });
}

test("a container is confined", (context) =>
  ContainerSite.with(context, ["data", "more", "spare"], async (lab) => {
    for (const node of ["n1", "n2"]) await lab.sh(node, `mkdir /var/lib/canary; echo ${CANARY} > /var/lib/canary/file`);
    const more = "mkdir -p data/a/b var/lib/canary";
    const image = await lab.publish("app:1", SERVE, ["VOLUME /data", "VOLUME /data/a/b"], more);
    const common = `--image ${image} --port 80 --preferred-owners n1`;
    const options = "Options=--init,--cap-add=NET_ADMIN,--cap-add=NET_RAW";
    await lab.muster(`role create app ${common} --disk data --address ${lab.address(200)} Hostname=app ${options}`);
    await lab.muster(`role create other ${common} --disk more --address ${lab.address(201)} Hostname=other`);
    const inside = (script: string): Promise<string> => lab.inside("n1", "app", script);
    await files(lab, inside);
    await network(lab, inside);
    await lease(lab);
  }));
