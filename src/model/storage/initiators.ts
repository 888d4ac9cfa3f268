/** The names by which storage knows a node. It takes two nodes with the same one for one, so no fence parts them. */

/** An NVMe host id is a UUID, and its qualified name begins with "nqn.". An iSCSI name is neither. */
const NVME = /^(nqn\.|[\da-f]{8}-)/;

/** What such a name is called. */
export function kindOfInitiator(name: string): string {
  return NVME.test(name) ? "NVMe host id or NQN" : "iSCSI initiator name";
}

/** Continues "Give it its own". */
export function howToChangeInitiator(name: string): string {
  return NVME.test(name)
    ? "in /etc/nvme/hostid and /etc/nvme/hostnqn, disconnect, and connect again"
    : "in /etc/iscsi/initiatorname.iscsi, restart iscsid, and log in again";
}
