# Derived values. The variables that you can set are in ../defaults/main.yml.
muster_state_dir: /var/lib/muster-ansible
# Starts a shell command that uses the CLI. The file can be missing under --check.
muster_cli: test ! -e {{ muster_state_dir }}/env || . {{ muster_state_dir }}/env; muster

# Everything that the agent will read, for looking up single settings.
muster_declared: '{{ ([muster_settings] + (muster_files | dictsort | map("last") | list)) | combine(recursive=true) }}'

muster_acl_settings:
  acl: >-
    {{ {'enabled': true, 'default_policy': 'deny'}
       | combine({'tokens': {'initial_management': muster_management_token}} if muster_needs_initial_token else {}) }}
# `master` is another name of the same key.
muster_needs_initial_token: '{{ muster_host.server and muster_settings.acl.tokens.master is not defined }}'
muster_needs_snapshot_directory: '{{ muster_host.server and muster_declared.snapshots.directory is not defined }}'
# A client agent that the inventory gives a key or a token has no use for a join token.
muster_enrolls: >-
  {{ not muster_host.server and not muster_declared.encrypt | default('')
     and not muster_declared.acl.tokens.agent | default('') }}
# With this setting, an agent without a key starts and admits nobody until `muster join`. The file is never written.
muster_enrollment_settings: >-
  {{ {'join_token_file': '/etc/muster/join.token'}
     if muster_acl | bool and muster_enrolls | bool and not muster_declared.insecure | default(false) else {} }}
muster_settings_file: >-
  {{ {'data_dir': muster_previous_data_dir.stdout}
     | combine({'snapshots': {'directory': '/var/backups/muster'}} if muster_needs_snapshot_directory | bool else {})
     | combine(muster_enrollment_settings)
     | combine(muster_acl_settings if muster_acl | bool else {}, muster_settings, recursive=true) }}

muster_data_dir: "{{ ['/var/lib/muster', muster_declared.data_dir | default(muster_settings_file.data_dir)] | path_join }}"
# The name sorts before 00-agent.json5, so the tokens in muster_settings take precedence.
muster_tokens_file: /etc/muster/00-acl-tokens-ansible.json

muster_is_enrolled: "{{ muster_enrollment.stdout | default('') == 'enrolled' }}"
# The results of the commands that have returned tokens.
muster_received: "{{ muster_tokens.results | reject('skipped') | reject('failed') | list }}"

muster_http_host: >-
  {{ (muster_declared.addresses.http | default(muster_declared.client_addr) | default('', true)).split()
     | select('match', 'unix://|[0-9a-fA-F.:]+$') | reject('in', ['0.0.0.0', '::']) | first | default('127.0.0.1') }}
muster_http_address: >-
  {{ muster_http_host if muster_http_host is match('unix://')
     else ('[%s]:%s' if ':' in muster_http_host else '%s:%s')
          | format(muster_http_host, muster_declared.ports.http | default(8500)) }}

# The hosts of this play that the role has reached, including failed ones and those of earlier batches.
muster_hosts: >-
  {{ ansible_play_hosts_all | map('extract', hostvars) | selectattr('muster_host', 'defined')
     | map(attribute='muster_host') | list }}
muster_is_last_batch: '{{ ansible_play_hosts | last in ansible_play_batch }}'
# Whether the cluster must have a leader by now. With `serial` or `--limit`, the first servers start without one.
muster_expects_leader: >-
  {{ muster_is_last_batch
     and (not muster_host.server
          or muster_hosts | selectattr('server') | list | length >= muster_declared.bootstrap_expect | default(1) | int) }}
