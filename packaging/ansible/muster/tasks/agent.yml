# A new package restarts a running agent. It must not start a stopped one, which may lack its settings.
- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/muster.deb
    policy_rc_d: "{{ 101 if muster_state.stdout == 'stopped' else omit }}"
  when: muster_state.stdout == 'stopped' or muster_package_preview is changed

- name: Find out whether the revision will change
  ansible.builtin.copy:
    content: "{{ muster_revision }}\n"
    dest: /etc/muster/REVISION
  register: muster_revision_preview
  check_mode: true
  diff: false
  when: muster_revision not in ['', none]

# The agent blames the new revision for each check that begins to fail from here on.
- name: Empty the revision
  ansible.builtin.copy:
    content: ''
    dest: /etc/muster/REVISION
    owner: root
    group: muster
    mode: '0640'
  when: muster_revision_preview is changed

- name: Read the names of the files that the role has written
  ansible.builtin.shell: '[ ! -e {{ muster_state_dir }}/files ] || cat {{ muster_state_dir }}/files'
  register: muster_written_before
  changed_when: false
  check_mode: false

- name: Write the configuration
  block:
    # The agent sees a changed file by itself.
    - name: Write declarations
      ansible.builtin.copy:
        content: '{{ muster_files[muster_file] | to_nice_json }}'
        dest: /etc/muster/{{ muster_file }}.json
        owner: root
        group: muster
        mode: '0640'
        validate: muster validate -config-format=json -format=github %s
      loop: '{{ muster_files | list }}'
      loop_control: { loop_var: muster_file }
      register: muster_declarations
      no_log: true
      diff: false

    - name: Write the agent's settings
      ansible.builtin.copy:
        content: '{{ muster_settings_file | to_nice_json }}'
        dest: /etc/muster/00-agent.json5
        owner: root
        group: muster
        mode: '0640'
        validate: muster validate -config-format=json -format=github %s
      register: muster_settings_written
      no_log: true
      diff: false
  rescue:
    # The diagnostics of muster mask secrets, and in this format they quote no source lines.
    - name: Report the errors without the contents
      ansible.builtin.fail:
        msg: >-
          {% for result in ansible_failed_result.results | default([ansible_failed_result]) if result is failed %}
          {{ 'muster_files.' ~ result.muster_file if result.muster_file is defined else 'muster_settings' }}:
          {{ result.stdout | default(result.msg, true) | regex_replace('(?m)^::\w+ .*?::', '') }}
          {% endfor %}
  always:
    - name: Record the files that the role has written
      ansible.builtin.copy:
        content: "{{ (muster_written_before.stdout_lines + muster_written) | unique | sort | join('\n') }}"
        dest: '{{ muster_state_dir }}/files'
        mode: '0600'
      vars:
        muster_written: >-
          {{ muster_declarations.results | default([]) | reject('failed') | map(attribute='muster_file') | map('string')
             | list }}

- name: Remove the files that are no longer declared
  ansible.builtin.file:
    path: /etc/muster/{{ muster_file }}.json
    state: absent
  loop: "{{ muster_written_before.stdout_lines | difference(muster_files | map('string') | list) | list }}"
  loop_control: { loop_var: muster_file }
  register: muster_removed

- name: Forget the removed files
  ansible.builtin.copy:
    content: "{{ muster_files | map('string') | sort | join('\n') }}"
    dest: '{{ muster_state_dir }}/files'
    mode: '0600'
  when: muster_removed.results | length > 0

- name: Check that the agent can start
  ansible.builtin.shell:
    cmd: |
      # Needed for a rolling upgrade from 0.8.0, which has no -dry-run.
      muster agent -help 2>&1 | grep -q -e -dry-run || exit 0
      set -a && { [ ! -e /etc/default/muster ] || . /etc/default/muster; }
      runuser -u muster -- muster agent -config-dir=/etc/muster -deploy-dir=/etc/muster-deploy $MUSTER_OPTIONS -dry-run
    chdir: /var/lib/muster
  changed_when: false
  when: not ansible_check_mode

- name: Start or restart the agent, and enable it
  ansible.builtin.systemd:
    name: muster
    state: "{{ 'restarted' if muster_settings_written is changed else 'started' }}"
    enabled: true
