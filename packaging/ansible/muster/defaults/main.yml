# The configuration, as `muster cluster export` writes it. It includes the name of the cluster and its witness.
muster_configuration: {}

# Also delete what the configuration does not name, and stop it first.
muster_delete: false

# The names of the objects whose data may be erased.
muster_erase: []

# Restart the resources that still run with former values. That interrupts their clients.
muster_restart: false

# Fail unless the configuration is in force: its roles are online, and no restart is pending.
muster_verify: true

# How long to wait for each command or restart, and for the roles to come online. At most 15m.
muster_timeout: 60s

# Where Muster is installed from: a file on the controller, a file or URL on the machine itself, or a name for apt.
# All empty = it is installed.
muster_package_file: ""
muster_package: ""
muster_apt_package: ""

# All inventory hosts of the cluster, such as "{{ groups.office }}". Empty = the role neither creates nor joins one.
muster_nodes: []

# For a machine that becomes a node: its name, and its address in each network. Empty = as `muster node join` chooses.
muster_node_name: ""
muster_networks: []

# More options for `muster cluster create`, such as [--address, 10.0.0.50/24].
muster_create_options: []

# For tasks_from: drain and resume. More options for `muster node drain`, such as [--force].
muster_drain_options: []
muster_drain_timeout: 15m

# Whether the roles return to a node that is resumed: now, policy or none.
muster_failback: now

muster_command: muster
