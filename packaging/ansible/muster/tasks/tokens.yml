# A server creates the tokens with the management token that it has, so that token never reaches a client agent.
- name: Choose the servers that create the tokens
  ansible.builtin.set_fact:
    muster_token_requests: "{{ lookup('ansible.builtin.template', 'token-requests.yml.j2') | from_yaml }}"
  no_log: true

- name: Require a server
  ansible.builtin.fail:
    msg: >-
      No server in the inventory has the datacenter and a retry_join entry of {{ muster_orphans | join(', ') }}.
      Set muster_acl_server, or server: true in the muster_settings of a single server.
  vars:
    muster_orphans: "{{ muster_token_requests | rejectattr('server') | map(attribute='name') | list }}"
  when: muster_is_last_batch and muster_orphans | length > 0

# The command returns the same tokens every time.
- name: Get the tokens
  ansible.builtin.shell: '{{ muster_cli }} acl agent-tokens -node={{ muster_request.node | quote }}'
  delegate_to: '{{ muster_request.server }}'
  loop: "{{ muster_token_requests | selectattr('server') | list }}"
  loop_control: { loop_var: muster_request }
  register: muster_tokens
  until: muster_tokens.rc | default(1) == 0 or not muster_expects_leader
  retries: '{{ muster_health_timeout | int // 2 + 1 }}'
  delay: 2
  changed_when: false
  ignore_errors: true
  no_log: true
  when: not ansible_check_mode

# The name sorts before 00-agent.json5, so the tokens in muster_settings take precedence.
- name: Write the tokens
  ansible.builtin.copy:
    content: '{{ muster_result.stdout }}'
    dest: /etc/muster/00-acl-tokens-ansible.json
    owner: root
    group: muster
    mode: '0640'
  delegate_to: '{{ muster_result.muster_request.name }}'
  loop: "{{ muster_tokens.results | reject('skipped') | reject('failed') | list }}"
  loop_control: { loop_var: muster_result }
  no_log: true
  diff: false

- name: Record that this agent has its tokens
  ansible.builtin.set_fact:
    muster_has_tokens: '{{ muster_tokens.results | length > 0 and muster_tokens is not failed }}'

- name: Report the agents without tokens
  ansible.builtin.debug:
    msg: >-
      {% for result in muster_tokens.results | select('failed') %}
      {{ result.muster_request.server }} cannot create the tokens of {{ result.muster_request.name }}:
      {{ result.stderr | default('') }}
      {% endfor %}
      Run the role again when the cluster has a leader.
  failed_when: muster_expects_leader
  when: muster_is_last_batch and muster_tokens is failed
