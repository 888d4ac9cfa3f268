# The configuration, as `muster cluster export` writes it.
muster_configuration: {}

# Also delete what the configuration does not name, and stop it first.
muster_delete: false

# A file to install first, on the machine itself: muster_0.4.0_amd64.deb. Empty = it is installed.
muster_package: ""

muster_command: muster
