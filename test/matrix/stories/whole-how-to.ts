import { dirname } from "node:path";
import { stringify } from "yaml";
import { install } from "../../../scripts/testing/packages.ts";
import { WHOLE_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { standardNetworks } from "../../../src/lab/plan.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { runExamples } from "../../tutorials/examples.ts";
import type { Shell } from "../../tutorials/examples.ts";
import { addGateways, asOnPage } from "../../tutorials/reader.ts";
import { asReader, HOSTS } from "../../tutorials/two-servers.ts";
import { GuestFiles } from "../../vms/support/guest-files.ts";
import { bootableGuest } from "../../vms/support/guest.ts";
import { PROFILE } from "../site.ts";
import { BUILD_IMAGE, IMAGE } from "./ledger-image.ts";
import { GIB, report } from "./pool-site.ts";
import { aptInstall, DETECTION_TIME, LIMIT_MS, sh, useBridge } from "./whole-site.ts";

/**
 * The `console` blocks of the how-to pages that need a pool, on whole machines with Debian 12. The other pages are in
 * test/tutorials/how-to.test.ts.
 */

const GUEST = "10.77.0.80";
const PACKAGES = "muster-storage muster-vm muster-postgresql muster-containers bridge-utils busybox-static";

function shellOf(lab: Lab): Shell {
  return asReader(async (command, name) => {
    const typed = command.replaceAll("/dev/sdb", "/dev/ubdb");
    const result = await lab.host(name).run(["sh", "-ec", typed], { timeoutMs: LIMIT_MS, workingDirectory: "/root" });
    report(`${name}# ${command}\n${result.stdout}`);
    return { ...result, stdout: asOnPage(result.stdout, [["/dev/sdb", "/dev/ubdb"]]) };
  });
}

/** @param greeting what the container `ledger` logs, so that an update has something to change */
function writeComposeFile(node: LabHost, greeting: string): Promise<string> {
  const serve = (script: string) => ({ image: IMAGE, init: true, entrypoint: ["/bin/sh", "-c", script] });
  const services = {
    ledger: {
      ...serve('echo "$$GREETING"; echo 1 2 3 > /data/numbers; exec nc -ll -p 8080 -e cat /data/numbers'),
      environment: { GREETING: greeting },
      volumes: ["data:/data"],
    },
    proxy: { ...serve("exec nc -ll -p 8080 -e nc ledger 8080"), ports: ["80:8080"], tmpfs: ["/data"] },
  };
  return sh(node, "cat > /root/compose.yaml", { input: stringify({ services, volumes: { data: {} } }) });
}

install([...WHOLE_PROGRAMS, "qemu-img", "modprobe"]);
const guestImage = await bootableGuest(GUEST);
const whole = { release: "12" } as const;
const kernel = { whole, storage: "drbd", disks: [100 * GIB], memoryMb: 4_096, progress: report } as const;
await withLab({ hosts: HOSTS, networks: standardNetworks(1), kernel, visible: [dirname(guestImage)] }, async (lab) => {
  report(`The machines of the lab '${lab.name}' have installed Muster.`);
  const nodes = [lab.host("n1"), lab.host("n2")] as const;
  const [n1, n2] = nodes;
  const shell = shellOf(lab);
  const follow = (page: string, ...headings: string[]): Promise<void> =>
    runExamples(`docs/how-to/${page}.md`, shell, headings, { limitMs: LIMIT_MS, everyMs: 10_000 });
  await Promise.all(nodes.map((node) => aptInstall(node, PACKAGES).then(() => useBridge(node))));
  await addGateways(lab);
  await formCluster(lab, PROFILE, nodes);
  await sh(n1, `muster cluster set DetectionTime=${DETECTION_TIME} AutoBalancerMode=0`);
  await follow("witness", "Witness daemon");
  await follow("pools", "Create a pool", "Ask for a size");

  await sh(n2, "base64 -d | podman load", { input: await sh(n1, BUILD_IMAGE) });
  await writeComposeFile(n1, "ledger 1.0 is listening on port 8080");
  await follow("containers", "Run a compose file", "See what a container does");
  await writeComposeFile(n1, "ledger 1.1 is listening on port 8080");
  await follow("containers", "Update");

  await sh(n1, `cp ${guestImage} /root/debian.qcow2; ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519`);
  const files = new GuestFiles(lab.client, GUEST);
  await follow("virtual-machines", "Create a machine");
  await files.untilBooted();
  await follow("virtual-machines", "Snapshots");
  await files.untilBooted();
});
