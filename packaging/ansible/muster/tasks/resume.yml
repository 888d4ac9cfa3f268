- name: Resume the node
  muster_node:
    state: resumed
    arguments: [--failback, "{{ muster_failback }}"]
    command: "{{ muster_command }}"
    timeout: "{{ muster_drain_timeout }}"
