# Brings /etc/ha.d into force on both nodes, or on neither.
- name: Look at the present files
  ansible.builtin.shell: |
    test ! -e {{ _tandem_old }} || echo interrupted
    test ! -e /etc/ha.d || find /etc/ha.d/ -type f -printf '%U 0%m ' -exec sha1sum {} ';'
  changed_when: false
  check_mode: false
  register: _tandem_there
  no_log: true # the checksum of a password helps to guess it

- name: Put the new files together
  ansible.builtin.set_fact:
    _tandem_files: "{{ lookup('ansible.builtin.template', 'files.yml.j2') | from_yaml }}"
  no_log: true

- name: Find the files that differ
  ansible.builtin.set_fact:
    _tandem_differing: "{{ _tandem_found | from_yaml or [] }}"
    _tandem_secrets: "{{ _tandem_files | dict2items | selectattr('value.mode', 'equalto', '0600') | map(attribute='key') | list }}"
    _tandem_interrupted: "{{ 'interrupted' in _tandem_there.stdout_lines }}"
  vars:
    _tandem_found: |
      {% for name, file in _tandem_files.items() %}
      {% set rest = '%s  /etc/ha.d/%s' % (file.text | hash('sha1'), name) %}
      {# tandemd closes a file in which it suspects a password. #}
      {% set closed = '0600' if file.mode == '0644' else file.mode %}
      {% if '0 %s %s' % (file.mode, rest) not in _tandem_there.stdout_lines and '0 %s %s' % (closed, rest) not in _tandem_there.stdout_lines %}
      - {{ name | to_json }}
      {% endif %}
      {% endfor %}

- name: Check the new files
  ansible.builtin.include_tasks: check.yml
  # A dry run may have no program to check with, and no key.
  when: _tandem_differing | length > 0 and _tandem_version.rc == 0 and _tandem_authkeys[_tandem_round] != ''

- name: Write the other node into /etc/hosts
  ansible.builtin.lineinfile:
    path: /etc/hosts
    regexp: " # Tandem$"
    line: "{{ hostvars[_tandem_peer]._tandem_links[0].address }} {{ hostvars[_tandem_peer].ansible_facts.nodename }} # Tandem"
  when: tandem_manage_hosts | bool and _tandem_round == 0

- name: Keep the services from starting at boot
  ansible.builtin.systemd:
    name: "{{ item }}"
    enabled: false
  loop: "{{ tandem_services }}"
  register: _tandem_disabled
  # In a dry run, an earlier role has not installed them yet.
  ignore_errors: "{{ ansible_check_mode }}"
  when: _tandem_round == 0

# A package starts its service on both nodes. On a node with groups, Tandem decides whether it runs on.
- name: Stop the services that Tandem has not started
  ansible.builtin.systemd:
    name: "{{ item.item }}"
    state: stopped
  loop: "{{ _tandem_disabled.results | default([]) | select('changed') | list }}"
  loop_control:
    label: "{{ item.item }}"
  when: not _tandem_has_groups

- name: Keep the old files until the reload
  ansible.builtin.shell: rm -rf {{ _tandem_old }} && cp -a /etc/ha.d/. {{ _tandem_old }}
  changed_when: false
  when: _tandem_runs and _tandem_differing | length > 0

- name: Write the files
  ansible.builtin.import_tasks: write.yml
  vars:
    _tandem_folder: /etc/ha.d

- name: Reload
  ansible.builtin.include_tasks: reload.yml
  when:
    - not ansible_check_mode
    - (_tandem_differing + hostvars[_tandem_peer]._tandem_differing) | length > 0 or _tandem_interrupted or hostvars[_tandem_peer]._tandem_interrupted
