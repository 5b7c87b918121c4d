# The package that `npm run package` has made, on the machine that Ansible runs on.
muster_package: muster_0.2.0_amd64.deb
# The agent's own settings, as in /etc/muster/00-agent.json5. A server of three also has server and bootstrap_expect.
muster_settings:
  data_dir: /var/lib/muster
# Files beside it by name, each with what it declares: { web: { service: { name: web, port: 80 } } }
muster_files: {}
