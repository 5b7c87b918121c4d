import type { CliCommand, CommandEntry, HelpSection } from './command.js'

/** Lists the subcommands that one file exports as `commands`, in the order of their summaries. */
const group = <Verb extends string>(
  name: string,
  load: () => Promise<{ readonly commands: Readonly<Record<NoInfer<Verb>, CliCommand>> }>,
  summaries: Readonly<Record<Verb, string>>,
): readonly CommandEntry[] =>
  Object.entries<string>(summaries).map(([verb, summary]) => ({
    name: `${name} ${verb}`,
    summary,
    load: async () => ({ command: (await load()).commands[verb as Verb] }),
  }))

const agent: readonly CommandEntry[] = [
  { name: 'agent', summary: 'Run an agent', load: () => import('./agent/run.js') },
  { name: 'ready', summary: 'Wait until the agent is ready', load: () => import('./agent/ready.js') },
  { name: 'info', summary: 'Show the status and statistics of the agent', load: () => import('./agent/info.js') },
  { name: 'stop', summary: 'Stop the agent, or restart its service', load: () => import('./agent/stop.js') },
  { name: 'leave', summary: 'Deregister the agent and stop it', load: () => import('./agent/leave.js') },
]

const configuration: readonly CommandEntry[] = [
  {
    name: 'validate',
    summary: 'Validate configuration files without an agent',
    load: () => import('./config/validate.js'),
  },
  {
    name: 'check',
    summary: 'Run the checks in configuration files once, without an agent',
    load: () => import('./config/check.js'),
  },
  {
    name: 'check-config',
    summary: 'Report how muster handles each key in Consul configuration files',
    load: () => import('./config/check-config.js'),
  },
  { name: 'schema', summary: 'Print the JSON Schema for editors', load: () => import('./config/schema.js') },
  { name: 'plan', summary: 'Show what a reload would change', load: () => import('./config/plan.js') },
  {
    name: 'reload',
    summary: 'Reload the configuration files and wait for the result',
    load: () => import('./config/reload.js'),
  },
  {
    name: 'deploy',
    summary: 'Copy a git commit to all machines in stages, and stop if it does harm',
    load: () => import('./deploy/command.js'),
  },
]

const services: readonly CommandEntry[] = [
  {
    name: 'services list',
    summary: 'List the services on the agent and where they are defined',
    isGroupDefault: true,
    load: () => import('./services/list.js'),
  },
  {
    name: 'services register',
    summary: 'Register a service through the API',
    load: () => import('./services/register.js'),
  },
  {
    name: 'services deregister',
    summary: 'Deregister a service through the API',
    load: () => import('./services/deregister.js'),
  },
  {
    name: 'services export',
    summary: 'Print the services of the API as a configuration file',
    load: () => import('./services/export.js'),
  },
  {
    name: 'lookup',
    summary: 'Print the addresses that DNS gives for a service',
    load: () => import('./lookup/command.js'),
  },
  {
    name: 'checks',
    summary: 'List checks with their status, age and output, worst first',
    load: () => import('./services/checks.js'),
  },
  {
    name: 'maint',
    summary: 'Enable or disable maintenance mode for the node or a service',
    load: () => import('./maint/command.js'),
  },
  {
    name: 'catalog datacenters',
    summary: 'List the known datacenters',
    load: () => import('./catalog/datacenters.js'),
  },
  {
    name: 'catalog nodes',
    summary: 'List the nodes in the catalog',
    load: () => import('./catalog/nodes.js'),
  },
  {
    name: 'catalog services',
    summary: 'List the services in the catalog',
    load: () => import('./catalog/services.js'),
  },
]

const keys: readonly CommandEntry[] = [
  { name: 'kv get', summary: 'Read keys from the KV store', load: () => import('./kv/get.js') },
  { name: 'kv put', summary: 'Write a key to the KV store', load: () => import('./kv/put.js') },
  { name: 'kv delete', summary: 'Delete keys from the KV store', load: () => import('./kv/delete.js') },
  {
    name: 'kv export',
    summary: 'Export keys from the KV store as JSON',
    load: () => import('./kv/export.js'),
  },
  {
    name: 'kv import',
    summary: 'Import exported keys into the KV store',
    load: () => import('./kv/import.js'),
  },
  { name: 'kv sync', summary: 'Make the keys under a prefix match a directory', load: () => import('./kv/sync.js') },
]

const automation: readonly CommandEntry[] = [
  { name: 'template', summary: 'Render templates and keep the files current', load: () => import('./template/run.js') },
  {
    name: 'template status',
    summary: "Show the status of the agent's templates",
    load: () => import('./template/status.js'),
  },
  {
    name: 'template reload',
    summary: 'Reload a running "muster template"',
    load: () => import('./template/reload.js'),
  },
  { name: 'template stop', summary: 'Stop a running "muster template"', load: () => import('./template/stop.js') },
  {
    name: 'watch',
    summary: 'Watch for changes and print them or run a handler',
    load: () => import('./watch/watch.js'),
  },
  { name: 'lock', summary: 'Run a program while holding a lock', load: () => import('./lock/command.js') },
  { name: 'event', summary: 'Fire an event', load: () => import('./cluster/event.js') },
  { name: 'exec', summary: 'Run a command on remote nodes', load: () => import('./exec/command.js') },
]

const cluster: readonly CommandEntry[] = [
  { name: 'members', summary: 'List the members of the cluster', load: () => import('./cluster/members.js') },
  { name: 'init', summary: 'Start a secured cluster on this machine', load: () => import('./cluster/init/command.js') },
  { name: 'join', summary: 'Join the agent to a cluster', load: () => import('./cluster/join.js') },
  {
    name: 'join-token create',
    summary: 'Create a token that adds machines',
    load: () => import('./join-token/create.js'),
  },
  { name: 'join-token list', summary: 'List the join tokens', load: () => import('./join-token/list.js') },
  { name: 'join-token revoke', summary: 'Delete a join token', load: () => import('./join-token/revoke.js') },
  {
    name: 'join-token generate',
    summary: 'Generate a join token to declare in a file',
    load: () => import('./join-token/generate.js'),
  },
  { name: 'remove', summary: 'Remove a machine and delete its tokens', load: () => import('./cluster/remove.js') },
  {
    name: 'force-leave',
    summary: 'Remove a failed member from the cluster',
    load: () => import('./cluster/force-leave.js'),
  },
  { name: 'rtt', summary: 'Estimate the round-trip time between two nodes', load: () => import('./cluster/rtt.js') },
  {
    name: 'operator raft list-peers',
    summary: 'List the Raft peers',
    load: () => import('./operator/raft/list-peers.js'),
  },
  {
    name: 'operator raft remove-peer',
    summary: 'Remove a permanently failed server from Raft',
    load: () => import('./operator/raft/remove-peer.js'),
  },
  {
    name: 'operator raft transfer-leader',
    summary: 'Transfer Raft leadership to another server',
    load: () => import('./operator/raft/transfer-leader.js'),
  },
  {
    name: 'operator usage instances',
    summary: 'Count nodes, services and their instances',
    load: () => import('./operator/usage-instances.js'),
  },
  {
    name: 'operator autopilot get-config',
    summary: 'Show the autopilot configuration',
    load: () => import('./operator/autopilot/get-config.js'),
  },
  {
    name: 'operator autopilot set-config',
    summary: 'Change the autopilot configuration',
    load: () => import('./operator/autopilot/set-config.js'),
  },
  {
    name: 'operator autopilot state',
    summary: 'Show the health of the servers',
    load: () => import('./operator/autopilot/state.js'),
  },
]

const backup: readonly CommandEntry[] = [
  {
    name: 'snapshot save',
    summary: 'Save the state of the servers to a file',
    load: () => import('./snapshot/save.js'),
  },
  {
    name: 'snapshot restore',
    summary: 'Restore the state of the servers from a file',
    load: () => import('./snapshot/restore.js'),
  },
  {
    name: 'snapshot inspect',
    summary: 'Show the contents of a snapshot file',
    load: () => import('./snapshot/inspect.js'),
  },
  {
    name: 'snapshot decode',
    summary: 'Print the records of a snapshot file as JSON',
    load: () => import('./snapshot/decode.js'),
  },
  {
    name: 'import',
    summary: 'Import data from a Consul or muster cluster',
    load: () => import('./import/command.js'),
  },
  {
    name: 'mirror remove-copies',
    summary: 'Delete the nodes that muster has exported to Consul',
    load: () => import('./mirror/remove-copies.js'),
  },
]

const encryption: readonly CommandEntry[] = [
  { name: 'keygen', summary: 'Generate an encryption key', load: () => import('./cluster/keygen.js') },
  { name: 'keyring', summary: 'Show and change encryption keys', load: () => import('./cluster/keyring.js') },
  {
    name: 'tls ca create',
    summary: 'Create a certificate authority',
    load: () => import('./tls/ca-create.js'),
  },
  {
    name: 'tls cert create',
    summary: 'Create a certificate for an agent or the CLI',
    load: () => import('./tls/cert-create.js'),
  },
]

const access: readonly CommandEntry[] = [
  {
    name: 'acl bootstrap',
    summary: 'Create the initial management token',
    load: () => import('./acl/commands/bootstrap.js'),
  },
  {
    name: 'acl agent-tokens',
    summary: 'Create and set the tokens that an agent needs',
    load: () => import('./acl/commands/agent-tokens.js'),
  },
  ...group('acl token', () => import('./acl/token.js'), {
    create: 'Create a token',
    list: 'List tokens',
    read: 'Show a token',
    update: 'Update a token',
    clone: 'Clone a token',
    delete: 'Delete a token',
  }),
  ...group('acl policy', () => import('./acl/policy.js'), {
    create: 'Create a policy',
    list: 'List policies',
    read: 'Show a policy with its rules',
    update: 'Update a policy',
    delete: 'Delete a policy',
  }),
  ...group('acl role', () => import('./acl/role.js'), {
    create: 'Create a role',
    list: 'List roles',
    read: 'Show a role',
    update: 'Update a role',
    delete: 'Delete a role',
  }),
  ...group('acl auth-method', () => import('./acl/auth-method.js'), {
    create: 'Create an auth method',
    list: 'List auth methods',
    read: 'Show an auth method',
    update: 'Update an auth method',
    delete: 'Delete an auth method with its rules and tokens',
  }),
  ...group('acl binding-rule', () => import('./acl/binding-rule.js'), {
    create: 'Create a binding rule',
    list: 'List binding rules',
    read: 'Show a binding rule',
    update: 'Update a binding rule',
    delete: 'Delete a binding rule',
  }),
  {
    name: 'acl templated-policy list',
    summary: 'List policy templates',
    load: () => import('./acl/templated-policy/list.js'),
  },
  {
    name: 'acl templated-policy read',
    summary: 'Show a policy template',
    load: () => import('./acl/templated-policy/read.js'),
  },
  {
    name: 'acl templated-policy preview',
    summary: 'Preview the rules of a policy template',
    load: () => import('./acl/templated-policy/preview.js'),
  },
  {
    name: 'acl set-agent-token',
    summary: 'Set a token that the agent uses for its own requests',
    load: () => import('./acl/commands/set-agent-token.js'),
  },
  {
    name: 'acl translate-rules',
    summary: 'Translate legacy ACL rules to the current syntax',
    load: () => import('./acl/commands/translate-rules.js'),
  },
  {
    name: 'acl explain',
    summary: 'Explain whether a token has a permission',
    load: () => import('./acl/commands/explain.js'),
  },
  {
    name: 'acl missing',
    summary: 'List recent denials as rules that would allow them',
    load: () => import('./acl/commands/missing.js'),
  },
  { name: 'login', summary: 'Exchange an identity for a token', load: () => import('./acl/commands/login.js') },
  { name: 'logout', summary: 'Delete a token created by login', load: () => import('./acl/commands/logout.js') },
]

const troubleshooting: readonly CommandEntry[] = [
  {
    name: 'status',
    summary: 'Show whether all agents are healthy and run what their files say',
    load: () => import('./status/command.js'),
  },
  {
    name: 'doctor',
    summary: 'Diagnose common problems and suggest fixes',
    load: () => import('./doctor/command.js'),
  },
  { name: 'explain', summary: 'Explain why a service is or is not in DNS', load: () => import('./explain/command.js') },
  { name: 'changes', summary: 'List what has changed, and who changed it', load: () => import('./changes/command.js') },
  { name: 'monitor', summary: 'Stream the logs of the agent', load: () => import('./agent/monitor.js') },
  {
    name: 'debug',
    summary: 'Capture debugging information from a running agent',
    load: () => import('./debug/command.js'),
  },
]

const program: readonly CommandEntry[] = [
  { name: 'version', summary: 'Show the version', load: () => import('./agent/version.js') },
  {
    name: 'completion',
    summary: 'Print a shell completion script',
    load: async () => ({ command: (await import('./completion/command.js')).completionCommand(commands) }),
  },
  {
    name: 'man',
    summary: 'Write a man page for each command',
    load: async () => ({ command: (await import('./completion/man.js')).manCommand(tasks) }),
  },
]

/** The commands by task, in the order that help lists them. */
export const tasks: readonly HelpSection[] = [
  { title: 'Run an agent', commands: agent },
  { title: 'Test and apply configuration files', commands: configuration },
  { title: 'Register and find services', commands: services },
  { title: 'Troubleshoot', commands: troubleshooting },
  { title: 'Store keys and values', commands: keys },
  { title: 'Render files and run programs', commands: automation },
  { title: 'Manage the cluster', commands: cluster },
  { title: 'Back up and migrate', commands: backup },
  { title: 'Encrypt traffic', commands: encryption },
  { title: 'Control access', commands: access },
  { title: 'Set up the command line', commands: program },
]

export const commands: readonly CommandEntry[] = tasks.flatMap(task => task.commands)
