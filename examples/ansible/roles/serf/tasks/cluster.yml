# Joins with a token from any member. Creates a cluster only if no machine of the inventory is a member.
- name: Look for members among the other machines
  ansible.builtin.stat:
    path: /etc/serf-handler/keyring.json
    get_checksum: false
  delegate_to: "{{ item }}"
  loop: "{{ groups['all'] | reject('equalto', inventory_hostname) | list }}"
  ignore_unreachable: true
  any_errors_fatal: false
  register: serf_search
  when: not serf_keyring.stat.exists

- name: Read how this member was set up
  ansible.builtin.slurp:
    src: /etc/serf-handler/cluster.json
  register: serf_cluster
  when: serf_keyring.stat.exists

# To apply changed variables, the machine that ran init runs it again, and other members invite themselves.
- name: Choose the member that creates the token
  ansible.builtin.set_fact:
    serf_inviter: >-
      {{ ('' if (serf_cluster.content | b64decode | from_json).founder else inventory_hostname)
      if serf_keyring.stat.exists
      else serf_search.results | default([]) | selectattr('stat', 'defined') | selectattr('stat.exists')
      | map(attribute='item') | first | default('') }}

- name: Refuse to create a second cluster
  ansible.builtin.assert:
    that: serf_inviter | length > 0 or unreachable | length == 0
    fail_msg: >-
      cannot tell whether a cluster exists: {{ unreachable | join(', ') }} cannot be reached;
      start these machines, or remove them from the inventory
    quiet: true
  vars:
    unreachable: "{{ serf_search.results | default([]) | selectattr('unreachable', 'defined') | map(attribute='item') | list }}"

# The commands that handle a token hide their results, so separate tasks show their errors.
- name: Create a join token
  ansible.builtin.command: serf-handler invite --ttl 15m
  delegate_to: "{{ serf_inviter or inventory_hostname }}"
  register: serf_invitation
  check_mode: false
  changed_when: false
  failed_when: false
  no_log: true
  when: serf_inviter | length > 0

- name: Report why there is no token
  ansible.builtin.fail:
    msg: "{{ serf_inviter }}: {{ serf_invitation.stderr | default('') or serf_invitation.msg }}"
  when: serf_inviter | length > 0 and serf_invitation.rc | default(1) != 0

- name: Run init or join
  ansible.builtin.command:
    argv: >-
      {{ ['serf-handler'] + (['join', '-'] if serf_inviter else ['init'])
      + ['--name', inventory_hostname, '--advertise', serf_bind]
      + serf_products | map('regex_replace', '^', '--product=') | list
      + (['--dry-run'] if ansible_check_mode else []) }}
    stdin: "{{ serf_invitation.stdout | default(omit) }}"
  register: serf_setup
  check_mode: false
  changed_when: "'nothing to change' not in serf_setup.stdout | default('')"
  failed_when: false
  no_log: true

- name: Report why init or join failed
  ansible.builtin.fail:
    msg: "{{ serf_setup.stderr | default('') or serf_setup.msg }}"
  when: serf_setup.rc | default(1) != 0
