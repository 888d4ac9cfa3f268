import { diskOf, MIB, Role, targetOf } from "../../storage/in-kernel/iscsi-target-rig.ts";

/**
 * Runs Muster's iSCSI Target Server, without a cluster, in a host with its own kernel. It serves one disk of the target
 * "guests" until it is killed. Arguments: its address, and the initiators that may log in.
 */

const [address, ...initiators] = process.argv.slice(2);
await new Role("san", "/dev/ubdb", address!).create({
  targets: [targetOf("guests", { initiators })],
  disks: [diskOf("quorum", "guests", { sizeBytes: 16 * MIB })],
});
console.log("serving");
