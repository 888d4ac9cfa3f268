galaxy_info:
  role_name: muster
  description: Keeps the configuration of a Muster cluster as a playbook specifies
  license: MIT
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
dependencies: []
