# The configuration, as `muster cluster export` writes it.
muster_configuration: {}

# Also delete what the configuration does not name, and end what runs of it.
muster_delete: false

# A file to install first, on the machine itself: muster_0.3.0_amd64.deb. Empty = it is installed.
muster_package: ""

muster_command: muster
