- name: Refuse settings that cannot work
  ansible.builtin.fail:
    msg: "{{ _tandem_mistakes }}"
  when: _tandem_mistakes is truthy
  vars:
    _tandem_mistakes: >-
      {%- if _tandem_nodes | length != 2 or inventory_hostname not in _tandem_nodes -%}
      The inventory group "{{ tandem_group }}" must have two hosts: this one and its partner. To use another group, set tandem_group.
      {%- elif _tandem_nodes | difference(ansible_play_batch) -%}
      The role needs both nodes, and {{ _tandem_nodes | difference(ansible_play_batch) | first }} is missing.
      Make it reachable, and run the play without --limit and serial.
      {%- elif tandem_addresses is string or not tandem_addresses -%}
      Set tandem_addresses for {{ inventory_hostname }} to a list of its addresses, such as [10.0.0.1].
      {%- elif tandem_haresources is not string or not tandem_haresources -%}
      Set tandem_haresources to the text of haresources, such as "alpha name=web 10.0.0.100/24".
      {%- elif tandem_ping is string or tandem_scripts is string or tandem_services is string -%}
      Write tandem_ping, tandem_scripts and tandem_services as lists, such as [10.0.0.254].
      {%- elif tandem_key and (tandem_key | string | trim) is not match('[A-Za-z0-9+/=_-]{32,}$') -%}
      tandem_key must be one word of at least 32 letters and digits. To make one, type: openssl rand -hex 32
      {%- endif -%}

- name: Ask for the name, the release and the package manager
  ansible.builtin.setup:
    gather_subset: ["!all", "!min", platform, pkg_mgr]

- name: List the addresses
  ansible.builtin.command: ip -j address
  register: _tandem_interfaces
  changed_when: false
  check_mode: false

- name: Find the interface of each address
  ansible.builtin.set_fact:
    _tandem_links: "{{ _tandem_found | from_yaml }}"
  vars:
    _tandem_found: |
      {% for address in tandem_addresses %}
      - address: {{ address | to_json }}
      {% for one in _tandem_interfaces.stdout | from_json if address in one.addr_info | map(attribute='local') %}
        device: {{ one.ifname | to_json }}
      {% endfor %}
      {% endfor %}

- name: Refuse hosts that do not fit
  ansible.builtin.fail:
    msg: "{{ _tandem_mistakes }}"
  when: _tandem_mistakes is truthy
  vars:
    _tandem_foreign: "{{ _tandem_links | rejectattr('device', 'defined') | map(attribute='address') | list }}"
    _tandem_mistakes: >-
      {%- if _tandem_manager not in _tandem_systems -%}
      The role needs apt or dnf, and {{ inventory_hostname }} has {{ ansible_facts.pkg_mgr }}.
      {%- elif _tandem_foreign -%}
      {{ inventory_hostname }} does not have the address {{ _tandem_foreign | first }}. Correct its tandem_addresses.
      {%- elif _tandem_links | length != hostvars[_tandem_peer]._tandem_links | length -%}
      Give both nodes the same number of tandem_addresses, in the same order of networks.
      {%- endif -%}
