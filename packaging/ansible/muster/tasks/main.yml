- name: Install etcd
  ansible.builtin.include_tasks: etcd.yml
  when: muster_install_etcd | bool

- name: Bring the package
  ansible.builtin.copy:
    src: '{{ muster_package }}'
    dest: /var/cache/muster.deb
    mode: '0644'

- name: Install it
  ansible.builtin.apt:
    deb: /var/cache/muster.deb

- name: Write the agent's settings
  ansible.builtin.copy:
    content: '{{ muster_settings | to_nice_json }}'
    dest: /etc/muster/00-agent.json5
    owner: root
    group: muster
    mode: '0640'
    validate: muster validate -config-format=json %s
  notify: Restart muster

# The agent sees a changed file by itself.
- name: Write declarations
  ansible.builtin.copy:
    content: '{{ item.value | to_nice_json }}'
    dest: /etc/muster/{{ item.key }}.json
    owner: root
    group: muster
    mode: '0640'
    validate: muster validate -config-format=json %s
  loop: '{{ muster_files | dict2items }}'

- name: Have it run, now and after each start of the machine
  ansible.builtin.systemd:
    name: muster
    state: started
    enabled: true
