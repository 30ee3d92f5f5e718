- name: Check the variables
  ansible.builtin.assert:
    that:
      - serf_encrypt_key | length > 0
      - (serf_handler_repository + serf_handler_package) | length > 0
    fail_msg: set serf_encrypt_key (serf keygen), and serf_handler_repository or serf_handler_package
    quiet: true

- name: Create the directory of Serf
  ansible.builtin.file:
    path: /etc/serf
    state: directory
    mode: "0755"

# This precedes the installation, because Debian starts Serf at once, and anyone could join without a key.
- name: Configure Serf
  ansible.builtin.copy:
    dest: /etc/serf/serf.json
    mode: "0600"
    content: "{{ settings | to_nice_json(sort_keys=false) }}\n"
  vars:
    settings:
      node_name: "{{ inventory_hostname }}"
      bind: "{{ serf_bind }}"
      encrypt_key: "{{ serf_encrypt_key }}"
      retry_join: "{{ serf_join }}"
      retry_interval: 5s
      skip_leave_on_interrupt: true
      tags: "{{ serf_tags }}"
  no_log: true
  notify: Restart Serf

- name: Install or update Serf
  ansible.builtin.apt:
    name: serf
    state: latest
    update_cache: true
    cache_valid_time: 3600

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

- name: Install or update serf-handler
  ansible.builtin.apt:
    name: "{{ 'serf-handler' if serf_handler_package | length == 0 else omit }}"
    deb: "{{ '/var/cache/serf-handler.deb' if serf_handler_package | length > 0 else omit }}"
    state: "{{ 'latest' if serf_handler_package | length == 0 else 'present' }}"
    update_cache: "{{ serf_handler_package | length == 0 }}"

- name: Write its settings
  ansible.builtin.copy:
    dest: /etc/serf-handler/serf-handler.yml
    mode: "0644"
    content: "{{ serf_handler_settings | to_nice_yaml(sort_keys=false) }}"
    validate: serf-handler agent --check --config=%s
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
