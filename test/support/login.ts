/**
 * Shell, for a mount namespace of a test: root's login shells no longer read the profile of this machine.
 *
 * OCF agents start their daemons with `su -`. A profile can take any time and write to the real home directory: one
 * that was killed while it held a lock there delayed every later login by a minute.
 */
export const IGNORE_ROOT_PROFILE = `for one in .profile .bash_profile .bash_login .bashrc; do
  [ ! -e "/root/$one" ] || mount --bind /dev/null "/root/$one"
done`;
