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

# Prints a join token, or else a file of tokens that is the same every time. A cluster without encryption cannot
# create join tokens.
- name: Get the tokens
  ansible.builtin.shell: |
    {% if muster_request.enrolls %}
    result=$({{ muster_cli }} join-token create -node={{ muster_request.node | quote }} -ttl=1h -description=Ansible 2>&1) &&
      { echo "$result" | grep '^muster1_'; exit; }
    echo "$result" >&2
    echo "$result" | grep -q 'join tokens need' || exit
    {% endif %}
    {{ muster_cli }} acl agent-tokens -node={{ muster_request.node | quote }}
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

- name: Write the tokens
  ansible.builtin.copy:
    content: '{{ muster_result.stdout }}'
    dest: '{{ muster_tokens_file }}'
    owner: root
    group: muster
    mode: '0640'
  delegate_to: '{{ muster_result.muster_request.name }}'
  loop: "{{ muster_received | rejectattr('stdout', 'match', 'muster1_') | list }}"
  loop_control: { loop_var: muster_result }
  no_log: true
  diff: false

# The join token arrives on stdin, so it is in no process list. An agent that has a file of tokens must restart without
# it first, and gets it back unless it enrolls.
- name: Enroll the client agents
  ansible.builtin.shell:
    cmd: |
      file={{ muster_tokens_file }} previous={{ muster_state_dir }}/previous-tokens.json
      if [ -e $file ]; then mv $file $previous && systemctl restart muster || exit; fi
      if result=$({{ muster_cli }} join -wait={{ [muster_health_timeout | int, 60] | max }}s - 2>&1); then
        exec rm -f $previous
      fi
      echo "$result" >&2
      if [ -e $previous ] && ! echo "$result" | grep -q 'has enrolled'; then
        mv $previous $file && systemctl restart muster
      fi
      exit 1
    stdin: '{{ muster_result.stdout }}'
  delegate_to: '{{ muster_result.muster_request.name }}'
  loop: "{{ muster_received | selectattr('stdout', 'match', 'muster1_') | list }}"
  loop_control: { loop_var: muster_result }
  register: muster_joins
  ignore_errors: true
  no_log: true

- name: Report the agents that have not enrolled
  ansible.builtin.fail:
    msg: >-
      {% for result in muster_joins.results | select('failed') %}
      {{ result.muster_result.muster_request.name }} cannot enroll: {{ result.stderr | default('') }}
      {% endfor %}
  when: muster_joins is failed

- name: Report the client agents that got no join token
  ansible.builtin.debug:
    msg: >-
      {% for result in muster_fallbacks %}
      {{ result.muster_request.name }} has a file of tokens, and no key: {{ result.stderr }}
      {% endfor %}
  vars:
    muster_fallbacks: >-
      {{ muster_received | selectattr('muster_request.enrolls') | rejectattr('stdout', 'match', 'muster1_') | list }}
  when: muster_fallbacks | length > 0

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
