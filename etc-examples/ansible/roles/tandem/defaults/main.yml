# The inventory group with the two nodes.
tandem_group: tandem

# --- The package

# A .deb or .rpm file on the control machine. Empty: tandem_package is installed from the repositories of the node.
tandem_package_file: ""
# With a version, such as tandem=0.6.0+node26.15.1 (apt) or tandem-0.6.0+node26.15.1 (dnf), the role also upgrades.
tandem_package: tandem
# A repository to add: the text of a .sources file (apt) or of a .repo file (dnf).
tandem_repository: ""

# --- ha.cf

# Required, for each host: its permanent addresses, the one on the network of the clients first. Each is a heartbeat link.
tandem_addresses: []
# Hosts that are always on, such as the router of the clients.
tandem_ping: []
tandem_keepalive: 1
tandem_warntime: 3
tandem_deadtime: 10
tandem_initdead: 60
tandem_auto_failback: false
# More lines, such as "fence" and "alert". Write passwords as password=@/etc/ha.d/NAME, and put them into tandem_secret_files.
# A group with a disk or database needs "fence" lines here, or "unfenced_takeover no" or "yes".
tandem_ha_cf_extra: ""
# Set this to write the whole file yourself.
tandem_ha_cf: "{{ lookup('ansible.builtin.template', 'ha.cf.j2') }}"

# --- The other files in /etc/ha.d

# Required: the text of haresources.
tandem_haresources: ""
# The text of agents.ini. Empty: the role leaves that file alone.
tandem_agents_ini: ""
# Files on the control machine, which are copied to resource.d.
tandem_scripts: []
# Files that only root may read, as NAME: TEXT.
tandem_secret_files: {}
# The key of the heartbeats, from the vault. Empty: the nodes keep their key, or get a random one.
tandem_key: ""

# --- The run

# systemd units in haresources. The role keeps them from starting at boot.
tandem_services: []
# Write the other node into /etc/hosts.
tandem_manage_hosts: true
# Warnings of "tandem check" that do not stop the role, such as [HA210].
tandem_accepted_warnings: []
# How many seconds to wait for "all well" at the end. 0: do not wait.
tandem_wait: 180
