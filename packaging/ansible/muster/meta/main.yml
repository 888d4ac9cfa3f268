galaxy_info:
  role_name: muster
  description: Installs Muster, forms a cluster, configures it, and drains its nodes
  license: MIT
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
dependencies: []
