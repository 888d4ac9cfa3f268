- name: Drain the node
  muster_node:
    state: drained
    arguments: "{{ muster_drain_options }}"
    command: "{{ muster_command }}"
    timeout: "{{ muster_drain_timeout }}"
