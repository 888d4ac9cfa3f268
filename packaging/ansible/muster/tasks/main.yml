- name: Install Muster
  ansible.builtin.include_tasks: install.yml
  when: (muster_package ~ muster_package_file ~ muster_apt_package) | length > 0

- name: Form the cluster
  ansible.builtin.include_tasks: membership.yml
  when: muster_nodes | length > 0

# With `serial`, the configuration can name nodes that only a later batch adds.
- name: Configure the cluster
  ansible.builtin.include_tasks: configure.yml
  when:
    - muster_configuration | length > 0
    - muster_nodes | length == 0 or muster_is_formed and ansible_play_hosts | last in ansible_play_batch
