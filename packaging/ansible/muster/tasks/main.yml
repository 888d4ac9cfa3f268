- name: Install Muster
  ansible.builtin.apt:
    deb: "{{ muster_package }}"
  when: muster_package | length > 0

# Every node answers for the whole cluster: one of them is enough.
- name: See what differs
  ansible.builtin.command:
    argv: "{{ [muster_command, 'cluster', 'diff', '-'] + (['--delete'] if muster_delete else []) }}"
    stdin: "{{ muster_configuration | to_nice_yaml }}"
  register: muster_difference
  check_mode: false
  changed_when: ansible_check_mode and muster_difference.rc == 1
  failed_when: muster_difference.rc not in [0, 1] or muster_difference.rc == 1 and not muster_difference.stdout
  run_once: true

- name: Apply the cluster configuration
  ansible.builtin.command:
    argv: "{{ [muster_command, 'cluster', 'apply', '-'] + (['--delete'] if muster_delete else []) }}"
    stdin: "{{ muster_configuration | to_nice_yaml }}"
  changed_when: true
  when: muster_difference.rc == 1
  run_once: true
