/** The exit code with which the lease thread terminates the process when the main loop has stalled for too long. */
export const LEASE_EXIT_CODE = 82;
