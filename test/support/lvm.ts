/** The start of a shell script that uses LVM or dmsetup on a lab host, which has no udev. */
export const WITHOUT_UDEV = `export DM_DISABLE_UDEV=1
  lvm() { command lvm "$@" --config 'activation { verify_udev_operations = 1 monitoring = 0 }'; }`;
