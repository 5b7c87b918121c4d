# Ansible quotes a whole variable, with its secrets, when it cannot evaluate a part of it.
- name: Evaluate the variables
  block:
    - name: Describe the host
      ansible.builtin.set_fact:
        muster_has_tokens: false
        muster_variables_size: '{{ [muster_declared, muster_management_token, muster_cli_environment] | to_json | length }}'
        muster_host:
          name: '{{ inventory_hostname }}'
          server: '{{ muster_declared.server | default(false) | bool or muster_declared.store.etcd.endpoints is defined }}'
          acl: '{{ muster_acl | bool }}'
          acl_server: '{{ muster_acl_server }}'
          pending: false
      no_log: true
  rescue:
    - name: Report the error without the values
      ansible.builtin.fail:
        msg: >-
          Cannot evaluate muster_settings, muster_files, muster_management_token or muster_cli_environment:
          {{ ansible_failed_result.msg | default('') | regex_search("'\w+' is undefined|has no attribute '\w+'")
             or 'check their types and templates' }}

- name: Require a management token
  ansible.builtin.assert:
    that: muster_management_token is match('[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$')
    fail_msg: With muster_acl, servers need a UUID as muster_management_token. Create one with uuidgen.
    quiet: true
  when: muster_host.acl and muster_host.server

- name: Install etcd
  ansible.builtin.include_tasks: etcd.yml
  when: muster_install_etcd | bool

- name: Copy the package
  ansible.builtin.copy:
    src: '{{ muster_package }}'
    dest: /var/cache/muster.deb
    mode: '0644'

- name: Create the role's directory
  ansible.builtin.file:
    path: '{{ muster_state_dir }}'
    state: directory
    mode: '0700'

# In a file, so that no command line or task result contains the token.
- name: Write the environment of the CLI
  ansible.builtin.copy:
    content: |
      {% for name, value in muster_environment | combine(muster_cli_environment) | dictsort %}
      export {{ name }}={{ value | string | quote }}
      {% endfor %}
    dest: '{{ muster_state_dir }}/env'
    mode: '0600'
  vars:
    muster_environment:
      MUSTER_HTTP_ADDR: '{{ muster_http_address }}'
      MUSTER_HTTP_TOKEN: "{{ muster_management_token if muster_host.server else '' }}"
  no_log: true
  diff: false

# An agent without the setting has used muster-data in its working directory.
- name: Read the current data directory
  ansible.builtin.shell: |
    sed -nE 's/^[ {]*\x22?data_dir\x22?: *[\x22\x27]([^\x22\x27]+).*/\1/p' /etc/muster/00-agent.json5 | grep -m 1 . ||
      ls -d /var/lib/muster/muster-data || echo /var/lib/muster
  register: muster_previous_data_dir
  changed_when: false
  check_mode: false

# Only a working member of a cluster has to be ready after its restart. Any other server may be waiting for the next.
- name: Read the state of the agent
  ansible.builtin.shell: |
    if ! systemctl is-active --quiet muster; then echo stopped
    elif ! {{ muster_is_clustered }}; then echo apart
    elif ! { {{ muster_cli }} ready -quiet -level=started; }; then echo unreachable
    elif muster ready -quiet -wait=10s; then echo member
    else echo apart
    fi
  vars:
    muster_is_clustered: >-
      {{ 'test 1' if muster_declared.store.etcd.endpoints is defined
         else 'test -d ' ~ (muster_data_dir ~ '/etcd') | quote }}
  register: muster_state
  changed_when: false
  check_mode: false

- name: Find out whether the package will change
  ansible.builtin.apt:
    deb: /var/cache/muster.deb
  register: muster_package_preview
  check_mode: true
  diff: false
  when: muster_state.stdout != 'stopped'

- name: Find out whether the settings will change
  ansible.builtin.copy:
    content: '{{ muster_settings_file | to_nice_json }}'
    dest: /etc/muster/00-agent.json5
    owner: root
    group: muster
    mode: '0640'
  register: muster_settings_preview
  check_mode: true
  no_log: true
  diff: false
  when: muster_state.stdout != 'stopped'

- name: Read the host name
  ansible.builtin.command: uname -n
  register: muster_host_name
  changed_when: false
  check_mode: false

- name: Record what the other hosts need to know
  ansible.builtin.set_fact:
    muster_host: '{{ muster_host | combine(muster_findings) }}'
  vars:
    muster_findings:
      node: '{{ muster_declared.node_name | default(muster_host_name.stdout, true) }}'
      datacenter: "{{ muster_declared.datacenter | default('dc1') }}"
      enrolls: '{{ muster_enrolls }}'
      # Digests, because a cloud auto-join string can contain a secret.
      join: "{{ [muster_declared.retry_join | default([])] | flatten | map('hash', 'sha256') | list }}"
      working: "{{ muster_state.stdout in ['member', 'unreachable'] }}"
      pending: "{{ muster_state.stdout == 'stopped' or muster_package_preview is changed or muster_settings_preview is changed }}"

# Servers that do not work go first, because the others must not restart without them.
- name: Order the servers that need a restart
  ansible.builtin.set_fact:
    muster_queue: >-
      {{ muster_hosts | selectattr('name', 'in', ansible_play_batch) | selectattr('server') | selectattr('pending')
         | sort(attribute='working') | map(attribute='name') | list }}
