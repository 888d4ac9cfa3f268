import type { CutSelection } from "../../../src/lab/lab.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { breakDisk, fillDisk, freezeDisk, slowDisk } from "./disks.ts";
import { SERVICE_PATTERN, sleep } from "./scene.ts";
import type { Fault } from "./scene.ts";

/** Node faults, each with its repair. */

export const MONITOR = /src\/resources\/monitor-main\.[jt]s/;
const COROSYNC = "corosync -f";

/**
 * What is killed is started again: by the service, or as systemd would start the service itself, by the code that waits
 * until all is healthy.
 */
const killed =
  (pattern: string | RegExp): Fault =>
  async (scene, name) => {
    await scene.lab.kill(name, pattern, "SIGKILL");
    return null;
  };

const stopped =
  (pattern: string | RegExp): Fault =>
  async (scene, name) => {
    const processes = await scene.lab.kill(name, pattern, "SIGSTOP");
    return async () => {
      for (const processId of processes) {
        try {
          process.kill(processId, "SIGCONT");
        } catch {
          // It was killed meanwhile, and taken for what it was.
        }
      }
    };
  };

const cut =
  (selection: CutSelection): Fault =>
  async (scene, name) => {
    await scene.lab.cut(name, selection);
    return () => scene.lab.heal(name);
  };

export const serviceKilled = killed(SERVICE_PATTERN);
export const monitorKilled = killed(MONITOR);
export const corosyncKilled = killed(COROSYNC);
export const serviceStopped = stopped(SERVICE_PATTERN);
export const monitorStopped = stopped(MONITOR);
export const corosyncStopped = stopped(COROSYNC);
export const cutOff = cut({});
export const cutOnFirst = cut({ network: "net0" });
export const cutOnSecond = cut({ network: "net1" });
export const deaf = cut({ direction: "in" });
export const mute = cut({ direction: "out" });
/** The node sees that it has no carrier. */
export const unplugged = cut({ network: "net0", unplug: true });
export const unpluggedOnSecond = cut({ network: "net1", unplug: true });

/** Two nodes do not hear each other; both hear the third. */
export const cutFromOne: Fault = async (scene, name) => {
  await scene.lab.cut(name, { from: scene.others(name)[0]! });
  return () => scene.lab.heal(name);
};

/**
 * Sides that do not hear each other; the client and witnesses hear all of them. @param sidesOf the owner's name, then
 * the others'
 */
export const partitioned =
  (sidesOf: (names: readonly string[]) => readonly (readonly string[])[]): Fault =>
  async (scene, name) => {
    const sides = sidesOf([name, ...scene.others(name)]);
    for (const [place, side] of sides.entries())
      for (const other of sides.slice(place + 1).flat())
        for (const one of side) await scene.lab.cut(one, { from: other });
    return () => scene.lab.heal();
  };

/** Several faults at once, each on a node of its own: the owner first, unless nodes were named otherwise. */
export const together =
  (...parts: readonly Fault[]): Fault =>
  async (scene, name) => {
    const names = [name, ...scene.others(name)];
    const undone = await Promise.all(parts.map((fault, place) => fault(scene, names[place]!)));
    return async () => {
      for (const undo of undone.reverse()) await undo?.();
    };
  };

/** One after the other on the same node. */
export const inTurn =
  (...parts: readonly Fault[]): Fault =>
  async (scene, name) => {
    const undone: Awaited<ReturnType<Fault>>[] = [];
    for (const fault of parts) undone.push(await fault(scene, name));
    return async () => {
      for (const undo of undone.reverse()) await undo?.();
    };
  };

/** One node hears all but one other, and that one hears it. */
export const oneDirectionFromOne: Fault = async (scene, name) => {
  await scene.lab.cut(name, { from: scene.others(name)[0]!, direction: "in" });
  return () => scene.lab.heal(name);
};

const LOSS_PERCENT = 10;

export const lossy: Fault = async (scene, name) => {
  await scene.lab.delay(name, { lossPercent: LOSS_PERCENT });
  return () => scene.lab.heal(name);
};

/** Simulates a manual firewall reset. */
export const gateFlushed: Fault = async (scene, name) => {
  scene.bystanders.touch(name);
  await scene.lab.host(name).run(["nft", "flush", "ruleset"]);
  return null;
};

const portBlocked =
  (port: number): Fault =>
  async (scene, name) => {
    const host = scene.lab.host(name);
    scene.bystanders.touch(name);
    await host.run([
      "nft",
      "add table inet firewall; add chain inet firewall input { type filter hook input priority 0; }; add rule " +
        `inet firewall input udp dport ${port} drop`,
    ]);
    return async () => {
      await host.run(["nft", "delete", "table", "inet", "firewall"]);
    };
  };

/** A firewall that was written before there were datagrams: updates of the database go with corosync alone. */
export const datagramsBlocked = portBlocked(3344);

/** The node still sends its lease ticks as datagrams, but receives none. */
export const leasePortBlocked = portBlocked(3345);

/** What the node itself does to its adapter in the first network, or happens to it there. */
const local =
  (
    breaks: (own: string, subnet: string) => readonly (readonly string[])[],
    repairs: (own: string, subnet: string) => readonly (readonly string[])[],
  ): Fault =>
  async (scene, name) => {
    const host = scene.lab.host(name);
    scene.bystanders.touch(name);
    const { ipv4: address } = host.addresses[0]!;
    const subnet = `${address.replace(/\d+$/, "0")}/24`;
    for (const args of breaks(address, subnet)) {
      const { code, stderr } = await host.run(args);
      if (code !== 0) throw new Error(`${args.join(" ")}: ${stderr}`);
    }
    return async () => {
      // A host that was switched off meanwhile has come back whole.
      for (const args of repairs(address, subnet)) await host.run(args).catch(() => undefined);
    };
  };

export const adapterDown = local(
  () => [["ip", "link", "set", "eth0", "down"]],
  () => [["ip", "link", "set", "eth0", "up"]],
);
export const addressDeleted = local(
  (own) => [["ip", "address", "delete", `${own}/24`, "dev", "eth0"]],
  (own) => [["ip", "address", "add", `${own}/24`, "dev", "eth0"]],
);
export const routeDeleted = local(
  (_own, subnet) => [["ip", "route", "delete", subnet, "dev", "eth0"]],
  (own, subnet) => [["ip", "route", "add", subnet, "dev", "eth0", "src", own]],
);
/** A firewall that refuses what the node sends, rather than dropping it. */
export const sendingRejected = local(
  () => [
    [
      "nft",
      "add table inet refusing; add chain inet refusing output { type filter hook output priority 0; }; add rule " +
        "inet refusing output oifname eth0 meta l4proto udp reject",
    ],
  ],
  () => [["nft", "delete", "table", "inet", "refusing"]],
);

const FLAPS = 4;
const FLAP_MS = 800;

export const flapping: Fault = async (scene, name) => {
  for (let flap = 0; flap < FLAPS; flap++) {
    await scene.lab.cut(name);
    await sleep(FLAP_MS);
    await scene.lab.heal(name);
    await sleep(FLAP_MS);
  }
  return null;
};

export const paused: Fault = async (scene, name) => {
  await scene.lab.pause(name);
  return () => scene.lab.resume(name);
};

/** Needs a scene with disks. */
const ofDisk =
  (fault: typeof freezeDisk): Fault =>
  (scene, name) => {
    scene.bystanders.touch(name);
    return fault(scene.lab, name);
  };

export const diskHangs = ofDisk(freezeDisk);
export const diskIsSlow = ofDisk(slowDisk);
export const diskIsFull = ofDisk(fillDisk);
export const diskHasErrors = ofDisk(breakDisk);

export const poweredOff: Fault = async (scene, name) => {
  await scene.lab.powerOff(name);
  return async () => {
    // Together with the power of the whole site it comes back with that.
    if (!scene.lab.host(name).isOn) await scene.lab.powerOn(name);
  };
};

export const stoppedInGoodOrder: Fault = async (scene, name) => {
  scene.bystanders.touch(name);
  await scene.cluster.muster(name, "node", "stop");
  return null;
};

export const movedAway: Fault = async (scene, name) => {
  const target = scene.others(name)[0]!;
  scene.bystanders.touch(scene.client.lastReply?.node ?? name);
  // An adapter that a former fault took down is known to work a moment after it does.
  await scene.cluster.until(`web may be moved to ${target}`, () =>
    scene.cluster
      .api(target)
      .send("POST", "/v1/groups/web/move", { body: { node: target } })
      .then(
        () => true,
        (error: unknown) => {
          if (MusterError.from(error).code === "MUSTER_NODE_NOT_AVAILABLE") return false;
          throw error;
        },
      ),
  );
  return null;
};
