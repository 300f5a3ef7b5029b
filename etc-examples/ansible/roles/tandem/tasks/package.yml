- name: Add the repository
  ansible.builtin.copy:
    content: "{{ tandem_repository | trim }}\n"
    dest: "{{ _tandem_system.repository }}"
    mode: "0644"
  when: tandem_repository != ''
  register: _tandem_repository

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ tandem_package_file }}"
    dest: "{{ _tandem_system.file }}"
    mode: "0644"
  diff: false
  when: tandem_package_file != ''
  register: _tandem_file

- name: Install the package
  # A dry run has not made the repository or the file.
  when: not (ansible_check_mode and (_tandem_repository is changed or _tandem_file is changed))
  block:
    - name: Fetch the package lists of apt
      ansible.builtin.apt:
        update_cache: true
        cache_valid_time: "{{ 0 if _tandem_repository is changed or _tandem_file is changed or '=' in tandem_package else 3600 }}"
      changed_when: false
      when: _tandem_manager == 'apt'

    - name: Install with apt, from the repositories
      ansible.builtin.apt:
        name: "{{ _tandem_system.tools + ([] if tandem_package_file else [tandem_package]) }}"
      when: _tandem_manager == 'apt'

    - name: Install with apt, from the file
      ansible.builtin.apt:
        deb: "{{ _tandem_system.file }}"
      when: _tandem_manager == 'apt' and tandem_package_file != ''

    - name: Install with dnf, from the repositories
      ansible.builtin.dnf:
        name: "{{ _tandem_system.tools + ([] if tandem_package_file else [tandem_package]) }}"
      when: _tandem_manager == 'dnf'

    - name: Install with dnf, from the file
      ansible.builtin.dnf:
        name: "{{ _tandem_system.file }}"
        disable_gpg_check: true # the file has no signature
      when: _tandem_manager == 'dnf' and tandem_package_file != ''

- name: Ask for the installed version
  ansible.builtin.command: tandem --version
  register: _tandem_version
  changed_when: false
  failed_when: _tandem_version.rc != 0 and not ansible_check_mode
  check_mode: false

- name: Ask whether the daemon runs
  ansible.builtin.command: tandem status --json
  register: _tandem_before
  changed_when: false
  # 3: it does not run. A daemon that runs and does not answer would get new files without a reload.
  failed_when: _tandem_version.rc == 0 and _tandem_before.rc not in [0, 3, 6]
  check_mode: false

# A package that only renews Node.js has the same version of Tandem.
- name: Ask which Node.js the daemon runs on
  ansible.builtin.shell: readlink "/proc/$(systemctl show --value --property MainPID tandemd)/exe"
  register: _tandem_node
  changed_when: false
  failed_when: false
  check_mode: false

# The resources keep running.
- name: Restart the daemons after an upgrade, on one node at a time
  ansible.builtin.shell: systemctl restart tandemd && systemctl restart tandem-beat
  throttle: 1
  changed_when: true
  when: >-
    _tandem_runs and ((_tandem_before.stdout | from_json).version not in _tandem_version.stdout.split()
                      or _tandem_node.stdout.endswith('/tandem/node/node (deleted)'))
