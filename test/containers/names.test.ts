import assert from "node:assert/strict";
import { test } from "node:test";
import { ContainerSite } from "./support.ts";

/** BusyBox's nslookup ignores /etc/hosts, as nginx's `resolver` does. */

test("a container that asks only DNS finds the others of its role", (context) =>
  ContainerSite.with(context, [], async (lab) => {
    const image = await lab.publish("plain:1", "exec sleep 100000");
    const upstream = lab.registry.split(":")[0]!;
    const records = "--no-resolv --host-record=far.example,192.0.2.7 --host-record=far.db,192.0.2.8";
    await lab.sh("n3", `systemd-run dnsmasq --no-daemon --bind-interfaces --listen-address=${upstream} ${records}`);
    const common = { image, init: true, dns: [upstream] };
    const first = "sh -c 'nslookup db > /first; echo $? >> /first; exec sleep 100000'";
    const services = {
      // It has the port of DNS itself, as Pi-hole does.
      db: { ...common, command: "httpd -f -p 53", networks: { default: { aliases: ["store"] } } },
      web: { ...common, command: first, depends_on: ["db"] },
    };
    await lab.sh("n1", "mkdir -p /run/app; cat > /run/app/c.yaml", JSON.stringify({ services }));
    await lab.muster("role create shop --compose /run/app/c.yaml --preferred-owners n1,n2");
    const addressOf = (node: string, name: string) => lab.inside(node, name, "hostname -i");
    const ask = (node: string, from: string, args: string) =>
      lab.inside(node, from, `nslookup -type=a ${args} | sed -n '/^Name/,$s/^Address: //p'`);
    const servers = (node: string) => lab.sh(node, "pgrep --full '^dnsmasq .*muster-containers' || :");

    await lab.step("from its first instruction on, by each name, and at Docker's address", async () => {
      const db = await addressOf("n1", "db");
      assert.match(await lab.inside("n1", "web", "cat /first"), new RegExp(`Address: ${db}\\n.*\\n0$`, "s"));
      assert.equal(await ask("n1", "web", "store 127.0.0.11"), db);
    });
    await lab.step("also one that has started later, and names outside the role", async () => {
      assert.equal(await ask("n1", "db", "web"), await addressOf("n1", "web"));
      assert.equal(await ask("n1", "web", "far.example"), "192.0.2.7");
      assert.equal(await ask("n1", "web", "far.db"), "192.0.2.8");
    });
    await lab.step("a DNS server that is killed starts again", async () => {
      await lab.sh("n1", `kill -KILL ${(await servers("n1")).replaceAll("\n", " ")}`);
      await lab.until("it answers", async () => (await ask("n1", "web", "db")) === (await addressOf("n1", "db")));
    });
    await lab.step("a move leaves nothing behind", async () => {
      await lab.muster("role move shop --to n2");
      assert.equal(await ask("n2", "web", "db"), await addressOf("n2", "db"));
      await lab.untilClean("n1");
      assert.equal(await servers("n1"), "");
    });
  }));
