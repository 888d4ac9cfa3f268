- name: Check the variables
  ansible.builtin.assert:
    that:
      - muster_nodes is not string and ansible_play_hosts_all | difference(muster_nodes) | length == 0
      - muster_configuration.name is defined
    fail_msg: muster_nodes must list every host of the playbook, and muster_configuration must have a name.
    quiet: true

- name: Start the service of a node
  muster_node:
    state: started
    command: "{{ muster_command }}"
  register: muster_started

# Also those that --limit or `serial` leaves out: any of them may have the cluster.
# With run_once, an unreachable machine would stop the playbook although it is ignored, and Ansible would report success.
- name: Ask all machines for their cluster
  muster_node:
    state: query
    command: "{{ muster_command }}"
    timeout: "{{ muster_timeout }}"
  delegate_to: "{{ item }}"
  loop: "{{ muster_nodes }}"
  register: muster_asked
  ignore_unreachable: true
  ignore_errors: true
  when: inventory_hostname == ansible_play_batch | first

- name: Sort the machines
  ansible.builtin.set_fact:
    muster_silent: "{{ muster_results | rejectattr('cluster_id', 'defined') | map(attribute='item') | list }}"
    muster_members: "{{ muster_answers | selectattr('cluster_id') | list }}"
    muster_active: "{{ muster_answers | selectattr('cluster') | list }}"
    muster_new: "{{ muster_answers | rejectattr('cluster_id') | map(attribute='item') | select('in', ansible_play_hosts) | list }}"
  vars:
    muster_results: "{{ hostvars[ansible_play_batch | first].muster_asked.results }}"
    muster_answers: "{{ muster_results | selectattr('cluster_id', 'defined') | list }}"

- name: Stop if the machines belong to several clusters
  ansible.builtin.fail:
    msg: "These machines belong to different clusters: {{ muster_members | items2dict(key_name='item', value_name='cluster_id') }}"
  when: muster_members | map(attribute='cluster_id') | unique | list | length > 1
  run_once: true

- name: Stop if the cluster may exist elsewhere
  ansible.builtin.fail:
    msg: >-
      No cluster is created, because a machine that does not answer may have it: {{ muster_silent | join(', ') }}.
      If it has none, leave it out of muster_nodes until it answers.
  when: muster_members | length == 0 and muster_silent | length > 0
  run_once: true

# The configuration would rename it.
- name: Stop if machines would join a cluster of another name
  ansible.builtin.fail:
    msg: >-
      {{ muster_active[0].item }} belongs to the cluster {{ muster_active[0].cluster }}, not to
      {{ muster_configuration.name }}. To rename a cluster, run the playbook before you add machines.
  when:
    - muster_new | length > 0 and muster_active | length > 0
    - muster_active[0].cluster | lower != muster_configuration.name | string | lower
  run_once: true

- name: Stop if a node is in no active view
  ansible.builtin.fail:
    msg: "{{ muster_outside | items2dict(key_name='item', value_name='problem') }} Next, on these nodes: muster why quorum"
  vars:
    muster_outside: "{{ muster_members | rejectattr('cluster') | list }}"
  when:
    - inventory_hostname in muster_outside | map(attribute='item') or muster_members | length > 0 and muster_active | length == 0
    - not (ansible_check_mode and muster_started is changed)

- name: Choose the node that answers for the cluster
  ansible.builtin.set_fact:
    muster_speaker: "{{ (muster_active | map(attribute='item') | list + ansible_play_hosts) | first }}"
    muster_is_formed: "{{ not ansible_check_mode or muster_active | length > 0 and muster_new | length == 0 }}"
    muster_own_options: >-
      {{ (['--node', muster_node_name] if muster_node_name else [])
      + (['--network'] + muster_networks if muster_networks else []) }}

- name: Create the cluster
  muster_node:
    state: created
    arguments: "{{ [muster_configuration.name] + muster_create_options + muster_own_options }}"
    command: "{{ muster_command }}"
    timeout: "{{ muster_timeout }}"
  when: muster_members | length == 0 and inventory_hostname == muster_speaker
  any_errors_fatal: true

- name: Add the other machines
  when: inventory_hostname in muster_new and inventory_hostname != muster_speaker
  block:
    - name: Get a join token
      ansible.builtin.command:
        argv: ["{{ muster_command }}", node, token]
      delegate_to: "{{ muster_speaker }}"
      register: muster_token
      changed_when: false
      failed_when: false
      no_log: true

    - name: Stop if there is no token
      ansible.builtin.fail:
        msg: "{{ muster_token.stderr | default('') or muster_token.msg }}"
      when: muster_token is not skipped and muster_token.rc | default(1) != 0

    # The module keeps the token out of its output and the system log, and passes it on standard input.
    - name: Join the cluster
      muster_node:
        state: joined
        token: "{{ omit if ansible_check_mode else muster_token.stdout }}"
        arguments: "{{ muster_own_options }}"
        command: "{{ muster_command }}"
        timeout: "{{ muster_timeout }}"
      throttle: 1

- name: Report that the configuration cannot be checked yet
  ansible.builtin.debug:
    msg: The configuration is compared only when all nodes of the playbook exist and the cluster runs.
  when: not muster_is_formed
  run_once: true
