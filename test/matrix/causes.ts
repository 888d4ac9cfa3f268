/** Why cells of the published results have failed, by name. "What happens when…" shows this below each failure. */
export const CAUSES: Readonly<Record<string, string>> = {
  "drbd/standby-links/one-way":
    "The owner still hears the standby, so it notices the loss later and may lose the race for the witness. " +
    "The role then fails over. A later run passed, but the race remains.",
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
