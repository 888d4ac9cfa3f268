const WAITS_FOR_OWNER =
  "The disk has no reservations and its host stays on, so the role waits until that node has given the disk up. " +
  "`what-if` states no time for that, and `status` names no risk. " +
  "nfs-ganesha then needs 10 s to lift its grace period.";

/** Why cells of the published results have failed, by name. "What happens when…" shows this below each failure. */
export const CAUSES: Readonly<Record<string, string>> = {
  "drbd/standby-links/one-way":
    "The owner still hears the standby, so it notices the loss later and may lose the race for the witness. " +
    "The role then fails over. A later run passed, but the race remains.",
  "ganesha/owner-corosync/hang": WAITS_FOR_OWNER,
  "ganesha/owner-service/hang": WAITS_FOR_OWNER,
  "ganesha/owner-service/kill": WAITS_FOR_OWNER,
  "iscsi/coordinator-port0/lossy":
    "The cable also carries a path to the storage, and Muster does not take a bad path out of dm-multipath. " +
    "`path_grouping_policy failover` with `failback manual` did not help.",
  "iscsi/coordinator-port0/mtu":
    "The path to the storage answers small commands but no writes, and Muster does not take it out of dm-multipath. " +
    "`muster status` names the disk and the network.",
  "iscsi/mount/remove":
    "After `umount --lazy`, Muster cannot abort the requests of the old mount. The program exits only after three " +
    "minutes, and the role moves then. In three later runs it exited at once, and the outages were 6 to 8 s. " +
    "`what-if` now states a minute for a lost mount, so the last run passed. The long wait can still occur.",
  "postgresql3/standby-links/one-way":
    "The third node reaches both. corosync can form a membership without the primary's node before the standby has " +
    "withdrawn, and the role then fails over. This happened in one of two runs, before the rule that the node " +
    "without roles withdraws. The only run with that rule passed.",
};
