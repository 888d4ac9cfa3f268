- name: See whether Muster is installed
  ansible.builtin.command: dpkg-query --show --showformat=${db:Status-Status} muster
  register: muster_installed
  check_mode: false
  changed_when: false
  failed_when: false

# A new machine may have no lists of packages, or old ones. In check mode they stay so, and apt cannot be asked.
- name: Update the lists of packages
  ansible.builtin.apt:
    update_cache: true
  when: muster_installed.stdout != 'installed' and muster_package | length == 0 and not ansible_check_mode

# The copy stays, so that the next run finds nothing to do.
- name: Copy the package
  ansible.builtin.copy:
    src: "{{ muster_package_file }}"
    dest: /var/cache/muster-ansible.deb
    mode: "644"
  register: muster_copied
  when: muster_package_file | length > 0

- name: Install the package
  vars:
    muster_deb: "{{ '/var/cache/muster-ansible.deb' if muster_package_file else muster_package }}"
    muster_cannot_check: "{{ ansible_check_mode and (muster_installed.stdout != 'installed' or muster_copied is changed) }}"
  block:
    - name: Install it with apt
      ansible.builtin.apt:
        deb: "{{ muster_deb or omit }}"
        name: "{{ omit if muster_deb else muster_apt_package }}"
      when: not muster_cannot_check | bool

    - name: Report that it would be installed
      ansible.builtin.debug:
        msg: "{{ muster_package_file or muster_package or muster_apt_package }} would be installed."
      changed_when: true
      when: muster_cannot_check | bool
