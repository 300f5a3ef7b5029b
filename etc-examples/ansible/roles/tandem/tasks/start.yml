- name: Note the time
  ansible.builtin.set_fact:
    _tandem_began: "{{ now().timestamp() | int }}"

- name: Start tandemd, now and at boot
  ansible.builtin.systemd:
    name: tandemd
    enabled: true
    state: started
  # A dry run has not installed the unit.
  when: _tandem_version.rc == 0

# After initdead, a node that hears nothing may start groups that already run on the other one.
- name: Make sure that a new node hears the other one
  when: not _tandem_runs and not ansible_check_mode
  vars:
    _tandem_seen: "{{ _tandem_heard.stdout | from_json if _tandem_heard.rc in [0, 6] else {'nodes': [], 'timing': {'initdeadS': 60}} }}"
    _tandem_hears: "{{ _tandem_seen.nodes | rejectattr('here') | selectattr('state', 'equalto', 'up') | list | length > 0 }}"
  block:
    - name: Wait for the heartbeats of the other node
      ansible.builtin.command: tandem status --json
      register: _tandem_heard
      until: _tandem_hears or now().timestamp() > _tandem_began | int + _tandem_seen.timing.initdeadS / 2
      retries: 1000
      delay: 1
      changed_when: false
      failed_when: false

    - name: Stop a node that hears nothing
      ansible.builtin.systemd:
        name: tandemd
        enabled: false
        state: stopped
      when: not _tandem_hears

    - name: Report the silence
      ansible.builtin.fail:
        msg: >-
          {{ inventory_hostname }} does not hear {{ _tandem_peer }}, so its tandemd was stopped again.
          Open UDP port 694 between the nodes, check tandem_addresses, and read: journalctl -u tandemd
      when: not _tandem_hears

- name: Wait for "all well"
  # "ready" bears a cause that only a person can end, such as an open database.
  ansible.builtin.shell: "tandem status --json | grep -q '^  \"ready\": true' || tandem status"
  register: _tandem_after
  until: _tandem_after.rc == 0 or now().timestamp() > _tandem_began | int + tandem_wait | int
  retries: "{{ tandem_wait }}"
  delay: 2
  changed_when: false
  when: tandem_wait | int > 0 and not ansible_check_mode
