/** The start of a shell script that uses LVM or dmsetup on a lab host, which has no udev. */
export const WITHOUT_UDEV = `export DM_DISABLE_UDEV=1
  lvm() { command lvm "$@" --config 'activation { verify_udev_operations = 1 monitoring = 0 }'; }`;

/**
 * A shell script after which no thin pool of the host starts while the file `held` exists, also after a reboot.
 *
 * @param reached a file that is created when a start begins
 */
export function holdThinCheck(held: string, reached = "/dev/null"): string {
  return `install /dev/stdin /usr/local/sbin/slow_check <<'END'
#!/bin/sh
while cat ${held} > ${reached}; do sleep 1; done
exec /usr/sbin/thin_check "$@"
END
    mkdir -p /etc/lvm
    echo 'global { thin_check_executable = "/usr/local/sbin/slow_check" }' > /etc/lvm/lvmlocal.conf; sync`;
}
