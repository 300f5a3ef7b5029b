tandem:
  hosts:
    # The permanent addresses of each node: first that on the network of the clients, then that on a direct cable.
    alpha:
      tandem_addresses: [10.0.0.1, 192.168.77.1]
    beta:
      tandem_addresses: [10.0.0.2, 192.168.77.2]
  vars:
    tandem_package_file: tandem_0.6.0+node26.15.1_amd64.deb
    # The router of the clients.
    tandem_ping: [10.0.0.254]
    # The first word is a node, as `uname -n` prints it.
    tandem_haresources: |
      alpha name=web 10.0.0.100/24
    # With a service: install it before this role, write it behind the address, and name it here.
    # tandem_services: [nginx]
