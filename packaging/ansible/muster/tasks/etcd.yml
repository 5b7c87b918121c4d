# The package would start an etcd.service of its own. muster runs etcd as a child process and needs only the program.
- name: Install the etcd package without starting its service
  ansible.builtin.apt:
    name: etcd-server
    policy_rc_d: 101
    update_cache: true
    cache_valid_time: 3600
  register: muster_etcd_package

# An etcd that was installed before may be in use, so its service is left alone.
- name: Disable the service of the new package
  ansible.builtin.systemd:
    name: etcd
    enabled: false
    masked: true
  when: muster_etcd_package is changed

- name: Read the version of etcd
  ansible.builtin.command: etcd --version
  register: muster_etcd_version
  changed_when: false

- name: Require etcd 3.4 or later
  ansible.builtin.assert:
    that: muster_etcd_version.stdout_lines[0].split()[-1] is version('3.4', '>=')
    fail_msg: >-
      {{ muster_etcd_version.stdout_lines[0] }} is too old; muster needs 3.4 or later.
      Install a release from etcd.io and name it in muster_settings.store.etcd.program.
  when: muster_etcd_version is not skipped
