# Without a module, release 9 of the RHEL family offers only Node.js 16. Release 10 has no modules.
- name: Make a newer Node.js available
  when: _tandem_manager == 'dnf' and ansible_facts.distribution_major_version == '9' and tandem_nodejs_module is truthy
  vars:
    _tandem_lacks_node: >-
      {{ (_tandem_node.rc != 0 or _tandem_node.stdout is version(_tandem_oldest_node, '<'))
         and _tandem_streams.stdout_lines | select('match', 'nodejs ') | list | length == 0 }}
  block:
    - name: Ask for the installed Node.js
      ansible.builtin.command: rpm --query --queryformat %{VERSION} nodejs
      register: _tandem_node
      changed_when: false
      failed_when: false
      check_mode: false

    # dnf refuses to exchange a stream that somebody has chosen.
    - name: Ask for an enabled module
      ansible.builtin.command: dnf --quiet module list --enabled nodejs
      register: _tandem_streams
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Enable the module of Node.js
      ansible.builtin.command:
        # A dry run would skip the command, and report no change.
        argv: "{{ ['true'] if ansible_check_mode else ['dnf', '--assumeyes', 'module', 'enable', tandem_nodejs_module] }}"
      register: _tandem_module
      changed_when: true
      check_mode: false
      when: _tandem_lacks_node | bool
