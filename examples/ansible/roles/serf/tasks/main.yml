- name: Check whether init or join has set up this machine
  ansible.builtin.stat:
    path: /etc/serf-handler/keyring.json
    get_checksum: false
  register: serf_keyring

- name: Check the variables
  ansible.builtin.assert:
    that: item.valid | bool
    fail_msg: "{{ item.remedy }}"
    quiet: true
  loop:
    - valid: "{{ (serf_handler_repository + serf_handler_package) | length > 0 }}"
      remedy: set serf_handler_package or serf_handler_repository
    - valid: "{{ serf_encrypt_key | length > 0 or (serf_products | length > 0 and serf_products is not string and serf_tags | length == 0) }}"
      remedy: set serf_products to a list, and set serf_tags only together with serf_encrypt_key
    - valid: "{{ serf_encrypt_key | length == 0 or not serf_keyring.stat.exists }}"
      remedy: do not set serf_encrypt_key for a machine that init or join has set up
  loop_control:
    label: "{{ item.valid }}"

- name: Configure an existing Serf cluster
  ansible.builtin.import_tasks: existing-serf.yml
  when: serf_encrypt_key | length > 0

# Other machines use the Serf that the package of serf-handler includes.
- name: Install or update Serf
  when: serf_encrypt_key | length > 0 or serf_handler_package.endswith('_all.deb')
  ansible.builtin.apt:
    name: serf
    state: latest
    update_cache: true
    cache_valid_time: 3600
    # Prevents Debian from starting an unencrypted agent before init or join runs.
    policy_rc_d: "{{ omit if ansible_check_mode or serf_encrypt_key | length > 0 or serf_keyring.stat.exists else 101 }}"

# If a later task fails, the next run no longer knows that Serf needs it.
- name: Restart Serf if it has other settings
  ansible.builtin.meta: flush_handlers

- name: Name the repository of serf-handler
  when: serf_handler_package | length == 0
  block:
    - name: Install its key
      ansible.builtin.get_url:
        url: "{{ serf_handler_repository }}/serf-handler.asc"
        dest: /etc/apt/keyrings/serf-handler.asc
        mode: "0644"

    - name: Add it to apt
      ansible.builtin.copy:
        dest: /etc/apt/sources.list.d/serf-handler.list
        mode: "0644"
        content: "deb [signed-by=/etc/apt/keyrings/serf-handler.asc] {{ serf_handler_repository }} /\n"

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ serf_handler_package }}"
    dest: /var/cache/serf-handler.deb
    mode: "0644"
  when: serf_handler_package | length > 0

- name: Check whether serf-handler is installed
  ansible.builtin.stat:
    path: /usr/bin/serf-handler
    get_checksum: false
  register: serf_handler_program

- name: End a dry run here, because the remaining tasks need the package
  ansible.builtin.meta: end_host
  when: ansible_check_mode and not serf_handler_program.stat.exists

- name: Install or update serf-handler
  ansible.builtin.apt:
    name: "{{ 'serf-handler' if serf_handler_package | length == 0 else omit }}"
    deb: "{{ '/var/cache/serf-handler.deb' if serf_handler_package | length > 0 else omit }}"
    state: "{{ 'latest' if serf_handler_package | length == 0 else 'present' }}"
    update_cache: "{{ serf_handler_package | length == 0 }}"

- name: Create or join the cluster
  ansible.builtin.include_tasks: cluster.yml
  when: serf_encrypt_key | length == 0

- name: Write the settings of serf-handler
  ansible.builtin.copy:
    dest: /etc/serf-handler/serf-handler.yml
    mode: "0644"
    content: "{{ serf_handler_settings | to_nice_yaml(sort_keys=false) }}"
    # The temporary file has no drop-ins, so the options supply the keys. With become, it belongs
    # to the login user, whose settings root accepts only through a pipe.
    validate: >-
      sh -c 'cat %s | serf-handler agent --check --config=/dev/stdin
      {{ '' if serf_encrypt_key | length > 0
      else '--rpc-auth-file=/etc/serf-handler/rpc.key --keyring-file=/etc/serf-handler/keyring.json' }}'
  notify: Reload serf-handler

- name: Start both
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    state: started
    enabled: true
  loop: [serf, serf-handler]

- name: Reload serf-handler if it has other settings
  ansible.builtin.meta: flush_handlers

# Wait for problems that appear after a few seconds, so that the next machine does not get the same fault.
- name: Wait until all stays well in the cluster
  ansible.builtin.command: serf-handler status --wait
  changed_when: false
