# Names for what the tasks have found. They are not settings.
_tandem_nodes: "{{ groups[tandem_group] | default([]) }}"
_tandem_peer: "{{ _tandem_nodes | reject('equalto', inventory_hostname) | first }}"

# "tandem status" ends with 0 or 6 if the daemon answers.
_tandem_runs: "{{ _tandem_before.rc in [0, 6] }}"
_tandem_peer_runs: "{{ hostvars[_tandem_peer]._tandem_before.rc in [0, 6] }}"
_tandem_has_groups: >-
  {{ _tandem_runs and (_tandem_before.stdout | from_json).node in (_tandem_before.stdout | from_json).groups | map(attribute='on') | flatten }}

# The files are checked in the first folder. The second has the old files, and exists until the new ones are in force.
_tandem_new: /etc/ha.d.ansible-new
_tandem_old: /etc/ha.d.ansible-old

# The tools are what the package recommends. A host may be set to leave those out, and apt does for a file.
_tandem_systems:
  apt:
    repository: /etc/apt/sources.list.d/tandem.sources
    file: /var/cache/tandem-ansible.deb
    tools: [iputils-ping, nftables, openssh-client]
  dnf:
    repository: /etc/yum.repos.d/tandem.repo
    file: /var/cache/tandem-ansible.rpm
    tools: [iputils, nftables, openssh-clients]
_tandem_manager: "{{ ansible_facts.pkg_mgr | regex_replace('[0-9]$', '') }}"
_tandem_system: "{{ _tandem_systems[_tandem_manager] }}"
