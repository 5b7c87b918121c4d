- name: Check the variables and inspect the machine
  ansible.builtin.import_tasks: prepare.yml

# Every server takes every turn, so that Ansible keeps the order, but acts only in its own.
- name: Update the servers that need a restart, one at a time
  ansible.builtin.include_tasks:
    file: server.yml
    apply: { when: inventory_hostname == muster_turn }
  loop: '{{ muster_queue }}'
  loop_control: { loop_var: muster_turn }
  when: inventory_hostname in muster_queue

- name: Update the other agents
  when: inventory_hostname not in muster_queue
  block:
    - name: Require that no server has failed
      ansible.builtin.import_tasks: no-failed-server.yml
      when: muster_host.pending

    - name: Update the agent
      ansible.builtin.import_tasks: agent.yml

# Servers without retry_join may be waiting for a later task to join them.
- name: Wait for the new cluster
  ansible.builtin.shell: |
    {{ muster_cli }} ready -quiet -level=started || exit 0
    muster ready -wait={{ muster_health_timeout }}s
  changed_when: false
  when:
    - inventory_hostname in muster_queue and muster_host.join | length > 0
    - muster_expects_leader and muster_health_timeout | int > 0

# The servers forget an agent after `muster remove` or a restore, and its tokens are for one node name.
- name: Find out whether the agent is enrolled
  ansible.builtin.shell: |
    test -e {{ (muster_data_dir ~ '/enrollment.json') | quote }} || exit 0
    {{ muster_cli }} ready 2>&1 | grep -q 'it is not enrolled' || echo enrolled
  register: muster_enrollment
  changed_when: false
  check_mode: false
  when: muster_acl | bool

- name: Record that an enrolled agent has its tokens
  ansible.builtin.set_fact:
    muster_has_tokens: true
  when: muster_is_enrolled

# With `serial`, earlier batches may have had no leader. The first host of the last batch catches up on them.
- name: Give the agents their tokens
  ansible.builtin.include_tasks: tokens.yml
  when: muster_needing_tokens | length > 0
  vars:
    muster_needing_tokens: >-
      {{ ([inventory_hostname] if muster_acl | bool and not muster_is_enrolled else [])
         + (muster_hosts | selectattr('acl') | map(attribute='name') | intersect(ansible_play_hosts)
            | difference(ansible_play_batch) | difference(muster_with_tokens) | list
            if muster_is_last_batch and inventory_hostname == ansible_play_batch[0] else []) }}
    muster_with_tokens: >-
      {{ ansible_play_hosts | map('extract', hostvars) | selectattr('muster_has_tokens', 'defined')
         | selectattr('muster_has_tokens') | map(attribute='inventory_hostname') | list }}

- name: Remove the agent's tokens
  ansible.builtin.file:
    path: '{{ muster_tokens_file }}'
    state: absent
  when: not muster_acl | bool

# This task must be the last, because the agent treats the file as proof that all other files are written.
- name: Write the revision
  ansible.builtin.copy:
    content: "{{ muster_revision }}\n"
    dest: /etc/muster/REVISION
    owner: root
    group: muster
    mode: '0640'
  when: muster_revision not in ['', none]
