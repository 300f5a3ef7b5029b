# alpha serves MariaDB, and has Tandem. Its root can log in to beta and gamma.
- name: Make a Tandem pair with data and a witness
  hosts: alpha
  become: true
  gather_facts: false
  vars:
    tandem_commands:
      - setup beta --address 10.0.0.100 --witness gamma --disk /dev/vdb --service mariadb
      - add --address 10.0.0.101
  tasks:
    - name: Type each command
      ansible.builtin.command: tandem {{ item }} --json {{ '--dry-run' if ansible_check_mode else '--yes' }}
      loop: "{{ tandem_commands }}"
      register: result
      check_mode: false
      changed_when: (result.stdout | from_json).changed or (ansible_check_mode and (result.stdout | from_json).steps | length > 0)
      # 6: the pair exists, and its status has a warning. In a check, the pair that "add" needs may not exist yet.
      failed_when: result.rc not in [0, 6] and not ansible_check_mode
