/**
 * What `--fix` may do: shell commands that need no decision and interrupt nothing. A machine is sent the name of a
 * repair, never a command.
 */
export const REPAIRS = {
  unattendedUpgrades: `echo 'APT::Periodic::Unattended-Upgrade "0";' > /etc/apt/apt.conf.d/99zz-muster-no-upgrades`,
  unattendedReboot: `echo 'Unattended-Upgrade::Automatic-Reboot "false";' > /etc/apt/apt.conf.d/99zz-muster-no-reboot`,
  needrestart:
    "mkdir -p /etc/needrestart/conf.d && " +
    String.raw`echo '$nrconf{override_rc}{qr(^(muster(-nlb|-witness)?|corosync)\.service$)} = 0;' ` +
    "> /etc/needrestart/conf.d/zz-muster.conf",
} as const;

export type RepairName = keyof typeof REPAIRS;

/** Whether a name that came from another machine is that of a repair. */
export function isRepair(name: string | null): name is RepairName {
  return name !== null && Object.hasOwn(REPAIRS, name);
}
