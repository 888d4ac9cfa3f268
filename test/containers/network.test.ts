import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { sleepMs } from "../../src/platform/clock.ts";
import { EXCHANGED_MS } from "../lab/support/waiting.ts";
import { sh } from "../support/sh.ts";
import { ContainerSite } from "./support.ts";

const [FOUR, SIX] = ["10.77.0.200", "fd77::200"];
const ADDRESSES = [SIX, FOUR];
const NOTES = "/var/lib/muster/images/fetched";

/** Both servers answer with the client's address. BusyBox has none for UDP, and that one also names its start. */
const PROGRAM = `/usr/bin/python3 -S -c '
import _socket, time
s = _socket.socket(_socket.AF_INET6, _socket.SOCK_DGRAM); s.bind(("::", 5353)); start = time.time()
while True: client = s.recvfrom(9)[1]; s.sendto(f"{client[0]} {start}".encode(), client)' &
exec httpd -f -p 8080 -h /www`;
const FILES = `mkdir -p www/cgi-bin; printf '#!/bin/sh\\necho; echo "$REMOTE_ADDR"' > www/cgi-bin/who
  chmod 755 www/cgi-bin/who
  cp --parents -rL /usr/bin/python3 /usr/lib/python3.*/os.py /usr/lib/python3.*/encodings .
  cp --parents -L $(ldd /usr/bin/python3 | grep -o '/[^ ]*') .`;

/** It never pauses and keeps its port, so the kernels never forget its flow by themselves. */
const UDP_CLIENT = `import socket, sys, time
s = socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET, socket.SOCK_DGRAM)
s.connect((sys.argv[1], 53)); s.settimeout(0.05)
while True:
  try: s.send(b"x"); print(s.recv(99).decode(), flush=True)
  except OSError: pass
  time.sleep(0.05)`;
/** It sends the start of a request, and prints the answer or the error. */
const WAITING_CLIENT = `import socket, sys
s = socket.create_connection((sys.argv[1], 80)); s.send(b"G"); print("waiting", flush=True)
try: print(s.recv(99))
except OSError as error: print(type(error).__name__)`;

/** Runs a client for each address of the role. The body gets the lines that they have printed so far. */
async function withClients(lab: ContainerSite, program: string, body: (lines: string[][]) => Promise<void>) {
  const clients = ADDRESSES.map((address) =>
    lab.site.cluster.lab.client.spawn(["python3", "-c", program, address], { stdio: ["ignore", "pipe", "inherit"] }),
  );
  const outputs = clients.map(({ stdout }) => {
    const lines: string[] = [];
    createInterface({ input: stdout! }).on("line", (line) => lines.push(line));
    return lines;
  });
  await body(outputs).finally(() => clients.forEach((client) => client.kill("SIGKILL")));
}

const plain = (address: string): string => address.replaceAll(/[[\]]|::ffff:/g, "");

async function publishing(lab: ContainerSite, image: string): Promise<void> {
  const { cluster } = lab.site;
  const { client } = cluster.lab;
  const own = [client.addresses[0]!.ipv6, client.addresses[0]!.ipv4];
  const seenAt = (host: string) => sh(client, `timeout 9 busybox wget -qO- http://${host}/cgi-bin/who`).then(plain);
  const seenByTcp = () => Promise.all([`[${SIX}]`, FOUR].map(seenAt));

  await lab.step("the container sees the client's address, by IPv4 and IPv6", async () => {
    for (const { name } of cluster.lab.hosts) await lab.sh(name, "echo 1 > /proc/sys/net/ipv6/conf/all/forwarding");
    const place = `--address ${SIX} --preferred-owners n1,n2`;
    await lab.muster(`role create app --image ${image} ${place} --publish 80:8080 --publish 53:5353/udp`);
    assert.equal(await seenAt(`[${SIX}]`), own[0]);
    await lab.muster("role stop app");
    await lab.muster(`resource create four --role app --type 'IP Address' Address=${FOUR}`);
    await lab.muster("resource depend 'app network' --needs '[app address] and [four]'");
    await lab.muster("role start app");
    assert.deepEqual(await seenByTcp(), own);
  });

  await lab.step("so it does after a move and after the way back, also for a flow of UDP that never pauses", () =>
    withClients(lab, UDP_CLIENT, async (outputs) => {
      const untilStarts = (count: number) =>
        cluster.until(
          `both clients have answers of ${count} starts`,
          async () => outputs.every((lines) => new Set(lines).size === count),
          () => JSON.stringify(outputs.map((lines) => [...new Set(lines)])),
        );
      await untilStarts(1);
      for (const [at, node] of ["n2", "n1"].entries()) {
        await lab.muster(`role move app --to ${node}`);
        assert.deepEqual(await seenByTcp(), own);
        await untilStarts(at + 2);
      }
      const seen = outputs.flatMap((lines) => [...new Set(lines.map((line) => plain(line.split(" ")[0]!)))]);
      assert.deepEqual(seen, own);
    }),
  );
}

async function images(lab: ContainerSite, used: string): Promise<void> {
  await lab.step("images that Muster has fetched are removed after a week without use, and no others", async () => {
    const [old, recent, earlier] = [
      await lab.publish("old:1", "exit 1"),
      await lab.publish("recent:1", "exit 2"),
      await lab.publish("earlier:1", "exit 3"),
    ];
    // n1 fetches by the tag, and n2 by the digest.
    const nodes = ["n1", "n2"];
    const names = (node: string) => lab.sh(node, "podman images --format '{{.Repository}}' | sed 's,.*/,,' | sort -u");
    for (const node of nodes) await lab.sh(node, `podman pull --quiet ${earlier}`);
    for (const image of [old, earlier]) await lab.muster(`role set-image app ${image}`);
    for (const node of nodes) await lab.sh(node, `touch --date '8 days ago' ${NOTES}/*`);
    for (const image of [recent, used]) await lab.muster(`role set-image app ${image}`);
    // No container keeps the image of the role now.
    await lab.muster("role stop app");
    for (const node of nodes) {
      assert.equal(await names(node), "app\nearlier\nold\nrecent");
      // The removal runs at the start of the service, and then once an hour.
      await lab.sh(node, "systemctl restart muster");
      const hasOldNote = `find ${NOTES} -type f -mtime +6`;
      await lab.until(`${node} has checked its images`, async () => (await lab.sh(node, hasOldNote)) === "");
      assert.equal(await names(node), "app\nearlier\nrecent");
      await lab.site.cluster.untilUp("n3", 3);
    }
    await lab.muster("role start app");
  });

  await lab.step("an image is refused if its device files are too many to list, even harmless ones", async () => {
    const many = "for n in $(seq 400); do mknod $(printf %0200d $n) c 1 3; done";
    const image = await lab.publish("devices:1", "exit 1", [], many);
    assert.match(await lab.output(`role set-image app ${image}`), /too many device files/);
  });
}

async function waitingClients(lab: ContainerSite): Promise<void> {
  const { cluster } = lab.site;
  await lab.step("clients that wait for a lost owner are reset", () =>
    withClients(lab, WAITING_CLIENT, async (outputs) => {
      const untilLines = (what: string, count: number) =>
        cluster.until(what, async () => outputs.every(({ length }) => length === count));
      await untilLines("both clients wait", 1);
      await sleepMs(EXCHANGED_MS);
      assert.deepEqual(outputs.flat(), ["waiting", "waiting"]);
      await cluster.lab.powerOff((await cluster.group("n3", "app")).ownerNode!);
      await untilLines("both clients are freed", 2);
      for (const lines of outputs) assert.equal(lines[1], "ConnectionResetError");
    }),
  );
}

test("the published ports and the images of a container follow its role", (context) =>
  ContainerSite.with(context, [], async (lab) => {
    const image = await lab.publish("app:1", PROGRAM, [], FILES);
    await publishing(lab, image);
    await images(lab, image);
    await waitingClients(lab);
  }));
