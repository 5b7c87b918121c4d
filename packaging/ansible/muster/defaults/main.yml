# The package that `npm run package` has made, on the machine that Ansible runs on.
muster_package: muster_0.2.0_amd64.deb
# The agent's own settings, as in /etc/muster/00-agent.json5. A server of three also has server and bootstrap_expect.
muster_settings:
  data_dir: /var/lib/muster
# Whether to install etcd. Servers of a cluster need it, unless their settings name other endpoints or another program.
muster_install_etcd: >-
  {{ muster_settings.server | default(false)
     and muster_settings.store.etcd.endpoints is not defined
     and muster_settings.store.etcd.program is not defined }}
# Files beside it by name, each with what it declares: { web: { service: { name: web, port: 80 } } }
muster_files: {}
