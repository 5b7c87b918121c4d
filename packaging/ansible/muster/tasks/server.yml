- name: Require that no server has failed
  ansible.builtin.import_tasks: no-failed-server.yml

- name: Wait until the cluster can spare this server
  ansible.builtin.import_tasks: health.yml
  when: muster_state.stdout == 'member' and muster_health_timeout | int > 0

- name: Update the agent
  ansible.builtin.import_tasks: agent.yml

- name: Wait until this server is back
  when: muster_host.working and muster_health_timeout | int > 0 and not ansible_check_mode
  block:
    - name: Check that the CLI reaches the agent
      ansible.builtin.shell: '{{ muster_cli }} ready -level=started -wait=10s'
      register: muster_reached
      changed_when: false
      failed_when: muster_reached.rc != 0 and muster_state.stdout == 'member'

    - name: Wait for healthy servers
      ansible.builtin.import_tasks: health.yml
      when: muster_reached.rc == 0

    - name: Wait 30 seconds, because the CLI cannot reach the agent without muster_cli_environment
      ansible.builtin.shell: sleep 30 && systemctl is-active muster
      changed_when: false
      when: muster_reached.rc != 0

- name: Let the next server proceed
  ansible.builtin.set_fact:
    muster_host: "{{ muster_host | combine({'pending': false}) }}"
