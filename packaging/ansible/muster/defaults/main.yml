# The configuration, as `muster cluster export` writes it.
muster_configuration: {}

# Also delete what the configuration does not name, and stop it first.
muster_delete: false

# Restart the resources that still run with former values. That interrupts their clients.
muster_restart: false

# Fail unless the configuration is in force: its roles are online, and no restart is pending.
muster_verify: true

# How long to wait for each command or restart, and for the roles to come online. At most 15m.
muster_timeout: 60s

# A file to install first, on the machine itself: muster_0.4.0_amd64.deb. Empty = it is installed.
muster_package: ""

muster_command: muster
