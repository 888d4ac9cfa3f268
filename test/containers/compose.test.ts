import assert from "node:assert/strict";
import { test } from "node:test";
import { MONITOR } from "../lab/support/faults.ts";
import { ContainerSite } from "./support.ts";

const DIRECTORY = "/run/shop";
const FILE = `${DIRECTORY}/compose.yaml`;

/** `db` serves its volume. `web` gets a page from it before it starts, and answers with the client's address. */
function composeFile(image: string, { greeting = "hello", volume = "rows", extra = "" } = {}): string {
  return `services:
  db:
    image: ${image}
    restart: always
    command: sh -c 'echo started >> /rows/log; sleep 1; exec httpd -f -p 5432 -h /rows'
    volumes: [${volume}:/rows${extra === "" ? "" : `, "extra:${extra}"`}]
    healthcheck: { test: [CMD, wget, -qO-, "http://localhost:5432/log"], interval: 1s }
  migrate:
    image: ${image}
    command: sh -c 'wget -qO- http://db:5432/log > /www/seen'
    volumes: [./www:/www]
    depends_on: { db: { condition: service_healthy } }
  web:
    image: ${image}
    user: "1234"
    command: sh -c 'echo web is up; exec httpd -f -p 80 -h /www'
    init: true
    environment: { GREETING: ${greeting}, DB_PASSWORD: "\${DB_PASSWORD}" }
    ports: ["80:80", "53:5353/udp"]
    volumes: [./www:/www, ./settings.ini:/etc/settings.ini:ro]
    secrets: [key]
    depends_on: { migrate: { condition: service_completed_successfully } }
volumes: { ${volume}: {}, extra: {} }
secrets: { key: { file: ./key.txt } }
`;
}

const FILES = `mkdir -p ${DIRECTORY}/www/cgi-bin; cd ${DIRECTORY}; echo DB_PASSWORD=hunter2 > .env
echo first > www/page; echo one > settings.ini; echo sesame > key.txt
printf '#!/bin/sh\\necho; echo "$REMOTE_ADDR $GREETING $DB_PASSWORD" $(cat /etc/settings.ini /run/secrets/key)' \\
  > www/cgi-bin/who; chmod 755 www/cgi-bin/who`;

class Shop {
  readonly lab: ContainerSite;
  readonly image: string;

  constructor(lab: ContainerSite, image: string) {
    this.lab = lab;
    this.image = image;
  }

  write(options: Parameters<typeof composeFile>[1] = {}): Promise<string> {
    return this.lab.sh("n1", `cat > ${FILE}`, composeFile(this.image, options));
  }

  page(path: string, last = 200): Promise<string> {
    return this.lab.get("n3", `http://${this.lab.address(last)}/${path}`);
  }

  ids(node: string): Promise<string[]> {
    return Promise.all(["db", "web"].map((name) => this.lab.containerOn(node, name)));
  }
}

async function creation(shop: Shop): Promise<void> {
  const { lab } = shop;
  await lab.step("a file with unknown keys or access to the node is refused as a whole", async () => {
    const text = `services:\n  a:\n    image: ${shop.image}\n    build: .\n    privileged: true\n    colour: red\n`;
    await lab.sh("n1", `cat > ${FILE}`, text);
    assert.match(await lab.output(`role create shop --compose ${FILE}`), /line 5.*line 6|line 6.*line 5/s);
    assert.doesNotMatch(await lab.output("role list"), /shop/);
  });

  await lab.step("the containers start in order on another node, with the files beside the compose file", async () => {
    await shop.write();
    const place = `--disk data --address ${lab.address(200)} --preferred-owners n2,n1`;
    const text = await lab.output(`role create shop --compose ${FILE} ${place}`);
    assert.match(text, /restart.*Keep \/rows of db.*Publish port.*online on n2/s);
    assert.equal(await shop.page("seen"), "started");
    assert.match(await shop.page("cgi-bin/who"), new RegExp(`\\b${lab.address(3)}]? hello hunter2 one sesame$`));
    assert.doesNotMatch(await lab.output("cluster export"), /hunter2|sesame|c2VzYW1l/);
  });

  await lab.step("only the named ports are published, by TCP and UDP", async () => {
    assert.equal(await lab.get("n3", `http://${lab.address(200)}:5432/log`), "");
    assert.equal(await lab.get("n3", `http://${lab.address(2)}/page`), "");
    // BusyBox has no server for UDP, so one is started in the container's network.
    const echo = `import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("", 5353))
client = s.recvfrom(9)[1]; s.sendto(client[0].encode(), client)`;
    const first = `$(podman inspect --format '{{.State.Pid}}' ${await lab.containerOn("n2", "web")})`;
    const served = lab.sh("n2", `timeout 60 nsenter --net --target ${first} python3`, echo);
    await lab.until("it listens", async () => (await lab.inside("n2", "web", "netstat -lun")).includes(":5353"));
    const ask = `import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.settimeout(5)
s.sendto(b"x\\n", ("${lab.address(200)}", 53)); print(s.recvfrom(99))`;
    assert.equal(await lab.sh("n3", "python3", ask), `(b'${lab.address(3)}', ('${lab.address(200)}', 53))`);
    await served;
  });

  await lab.step("the log and a shell of one container are available on another node", async () => {
    assert.match(await lab.muster("role log shop --container web"), /web is up/);
    assert.doesNotMatch(await lab.muster("role log shop --container db"), /web is up/);
    const shell = "muster role shell shop --container db";
    assert.equal(await lab.sh("n1", shell, "hostname; cat /rows/log"), "db\nstarted");
    assert.equal(await lab.sh("n1", `${shell} -- sh -c 'sleep 777 & exit 7' < /dev/null || echo $?`), "7");
    await lab.until("its job is gone", async () => !(await lab.inside("n2", "db", "ps")).includes("sleep 777"));
  });

  await lab.step("a second role has the same ports on that node, and each reaches the other", async () => {
    await lab.muster(
      `role create twin --compose ${FILE} --disk more --address ${lab.address(201)} --preferred-owners n2`,
    );
    assert.equal(await shop.page("page", 201), "first");
    const both = (await lab.containerOn("n2", "web")).split("\n");
    for (const id of both)
      for (const last of [200, 201])
        assert.equal(await lab.sh("n2", `podman exec ${id} wget -qO- http://${lab.address(last)}/page`), "first");
    await lab.muster("role delete twin --force");
    // A deletion does not wait for the stop.
    await lab.until("its container is gone", async () => !(await lab.containerOn("n2", "web")).includes("\n"));
  });
}

async function updates(shop: Shop): Promise<void> {
  const { lab } = shop;
  await lab.step("an update restarts only what differs, and copies no writable directory again", async () => {
    const [db, web] = await shop.ids("n2");
    assert.match(await lab.output(`role update shop --compose ${FILE}`), /matches the file/);
    await lab.inside("n2", "web", "echo edited > /www/page");
    await shop.write({ greeting: "moin" });
    await lab.sh("n1", `echo two > ${DIRECTORY}/settings.ini`);
    assert.match(await lab.output(`role update shop --compose ${FILE} --dry-run`), /Change web: .*GREETING/);
    assert.deepEqual(await shop.ids("n2"), [db, web]);
    await lab.muster(`role update shop --compose ${FILE}`);
    assert.match(await shop.page("cgi-bin/who"), / moin hunter2 two sesame$/);
    assert.equal(await shop.page("page"), "edited");
    assert.equal((await shop.ids("n2"))[0], db);
  });

  await lab.step("a renamed volume keeps its data", async () => {
    await shop.write({ greeting: "moin", volume: "tables" });
    await lab.muster(`role update shop --compose ${FILE}`);
    assert.equal(await shop.page("seen"), "started\nstarted");
  });

  await lab.step("a volume that an update adds has what the container has written there", async () => {
    await lab.inside("n2", "db", "mkdir /notes; echo first > /notes/file");
    await shop.write({ greeting: "moin", volume: "tables", extra: "/notes" });
    await lab.muster(`role update shop --compose ${FILE}`);
    assert.match(await lab.inside("n2", "db", "cat /notes/file; cat /proc/mounts"), /^first\n.* \/notes /s);
  });

  await lab.step("data outside the volumes are a risk, and the advised command keeps them", async () => {
    await lab.inside("n2", "db", "mkdir -p /opt/uploads; head -c 30000000 /dev/urandom > /opt/uploads/file");
    let advice: string | undefined;
    await lab.until("status names the path", async () => {
      return (advice = /muster (role keep .*)/.exec(await lab.output("status"))?.[1]) !== undefined;
    });
    await shop.write({ greeting: "moin", volume: "rows", extra: "/notes" });
    const refusal = await lab.output(`role update shop --compose ${FILE}`);
    assert.ok(refusal.includes(advice!) && refusal.includes("--accept-loss"), refusal);
    await lab.muster(advice!);
    await lab.muster("role move shop --to n1");
    assert.equal(await lab.inside("n1", "db", "wc -c < /opt/uploads/file"), "30000000");
    await lab.untilClean("n2");
  });
}

async function faults(shop: Shop): Promise<void> {
  const { lab } = shop;
  await lab.step("its rules return after a restart of the firewall", async () => {
    await lab.sh("n1", "nft flush ruleset");
    await lab.until("it answers", async () => (await shop.page("page")) === "edited");
  });

  await lab.step("nothing is left after its monitor was killed", async () => {
    const before = await shop.ids("n1");
    await lab.site.cluster.lab.kill("n1", MONITOR);
    await lab.until("it has restarted", async () => {
      const now = await shop.ids("n1").catch(() => before);
      return now.every((id, at) => id !== before[at]) && (await shop.page("page")) === "edited";
    });
    await lab.muster("role stop shop");
    for (const node of ["n1", "n2", "n3"]) await lab.untilClean(node);
  });
}

test("a compose file is one role", (context) =>
  ContainerSite.with(context, ["data", "more"], async (lab) => {
    const shop = new Shop(lab, await lab.publish("base:1", "exit 1"));
    await lab.sh("n1", FILES);
    await creation(shop);
    await updates(shop);
    await faults(shop);
  }));
