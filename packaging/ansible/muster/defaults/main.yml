# The package that `npm run package` has made, on the machine that Ansible runs on.
muster_package: muster_0.8.0_amd64.deb
# The agent's own settings, as in /etc/muster/00-agent.json5. A server of three also has server and bootstrap_expect.
# A cluster needs `encrypt`, or else `insecure: true`.
# Without data_dir, a machine keeps the one that it has, which is /var/lib/muster at first.
# Without snapshots.directory, a server saves its snapshots in /var/backups/muster.
muster_settings: {}
# Whether to install etcd. Servers of a cluster need it, unless their settings name other endpoints or another program.
muster_install_etcd: >-
  {{ muster_settings.server | default(false)
     and muster_settings.store.etcd.endpoints is not defined
     and muster_settings.store.etcd.program is not defined }}
# Files beside it by name, each with what it declares: { web: { service: { name: web, port: 80 } } }
# The role removes a file that it has written once its name is no longer here.
muster_files: {}
# What the agent reports once it runs these files, such as a commit ID, for `muster status -revision`. The role writes
# it to /etc/muster/REVISION. If it is empty, the role neither writes nor deletes that file.
muster_revision: ''

# Whether to enable ACLs with the default policy deny, and give every agent its own tokens. A client agent without
# `encrypt` in its settings enrolls with a join token.
muster_acl: false
# The management token, a UUID. Only servers receive it. The role also uses it to read the health of the servers.
muster_management_token: >-
  {{ muster_settings.acl.tokens.initial_management | default(muster_settings.acl.tokens.master) | default('') }}
# The inventory name of the server that creates a client agent's join token or tokens. By default, the first server
# that has the same datacenter and shares an entry of retry_join.
muster_acl_server: ''

# How many seconds to wait for healthy servers before and after the restart of one. 0 turns these checks off.
muster_health_timeout: 180
# Variables with which the CLI reaches the agent on its machine, such as MUSTER_HTTP_ADDR and MUSTER_CACERT. Needed only
# if the agent has no plain HTTP port, or its address is a template.
muster_cli_environment: {}
