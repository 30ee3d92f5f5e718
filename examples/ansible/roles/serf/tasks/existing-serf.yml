# Configures Serf directly, for a cluster that has a serf_encrypt_key.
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
