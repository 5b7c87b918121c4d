import type { FlagSpec, ParsedFlags } from '../lib/process/flags.js'
import { expandEnvFlag } from './read/expand.js'

/**
 * A flag of `muster agent`. `key` is the setting it controls. List flags are merged before the config files, all others
 * after them. `pair` is one `key:value` entry of a map.
 */
export interface AgentFlag extends FlagSpec {
  readonly key?: string
  readonly shape?: 'list' | 'pair'
}

const stringFlag = (name: string, key: string, placeholder: string, help: string): AgentFlag => ({
  name,
  type: 'string',
  key,
  placeholder,
  help,
})
const intFlag = (name: string, key: string, help: string): AgentFlag => ({
  name,
  type: 'int',
  key,
  placeholder: 'N',
  help,
})
const boolFlag = (name: string, key: string, help: string): AgentFlag => ({ name, type: 'bool', key, help })

const noEffectHelp = 'Accepted, but has no effect in this version'

const listFlag = (name: string, key: string, placeholder: string, help: string): AgentFlag => ({
  ...stringFlag(name, key, placeholder, help),
  repeatable: true,
  shape: 'list',
})

const joinFlags: readonly AgentFlag[] = [
  stringFlag(
    'encrypt',
    'encrypt',
    'KEY',
    'Shared key that authenticates agents and encrypts their traffic; see "muster keygen"',
  ),
  boolFlag('disable-keyring-file', 'disable_keyring_file', 'Keep the keys in memory only'),
  listFlag(
    'join',
    'start_join',
    'ADDRESS',
    'Agent to join at startup; startup fails if none can be joined. Repeatable',
  ),
  listFlag('join-wan', 'start_join_wan', 'ADDRESS', 'Server of another datacenter to join at startup. Repeatable'),
  listFlag(
    'retry-join',
    'retry_join',
    'ADDRESS',
    'Agent to join, or a "provider=..." or "exec=..." lookup, retrying until it succeeds. Repeatable',
  ),
  listFlag(
    'retry-join-wan',
    'retry_join_wan',
    'ADDRESS',
    'Like -retry-join, for servers of other datacenters. Repeatable',
  ),
  stringFlag('retry-interval', 'retry_interval', 'DURATION', 'Time between join attempts. Default: 30s'),
  stringFlag('retry-interval-wan', 'retry_interval_wan', 'DURATION', 'Time between WAN join attempts. Default: 30s'),
  intFlag('retry-max', 'retry_max', 'Maximum join attempts before the agent exits. Default: 0 (unlimited)'),
  intFlag('retry-max-wan', 'retry_max_wan', 'Maximum WAN join attempts. Default: 0 (unlimited)'),
  boolFlag('rejoin', 'rejoin_after_leave', 'Rejoin known agents even after a previous leave'),
  stringFlag('serf-lan-bind', 'serf_lan', 'ADDRESS', 'Bind address of the cluster port. Default: the -bind address'),
  stringFlag('serf-wan-bind', 'serf_wan', 'ADDRESS', 'Bind address of the WAN port. Default: the -bind address'),
  listFlag(
    'serf-lan-allowed-cidrs',
    'serf_lan_allowed_cidrs',
    'CIDR',
    'Network allowed to connect to the cluster port. Repeatable',
  ),
  listFlag(
    'serf-wan-allowed-cidrs',
    'serf_wan_allowed_cidrs',
    'CIDR',
    'Network allowed to connect to the WAN port. Repeatable',
  ),
]

/** Consul flags that have no effect in muster. As with config keys, a warning explains why. */
const noEffectFlags: readonly AgentFlag[] = [
  boolFlag('syslog', 'enable_syslog', 'Accepted, but has no effect: the log goes to standard output and -log-file'),
  intFlag('protocol', 'protocol', noEffectHelp),
  intFlag('raft-protocol', 'raft_protocol', noEffectHelp),
  stringFlag('segment', 'segment', 'NAME', noEffectHelp),
  { ...intFlag('grpc-port', 'ports.grpc', noEffectHelp), aliases: ['xds-port'] },
  intFlag('grpc-tls-port', 'ports.grpc_tls', noEffectHelp),
  listFlag('primary-gateway', 'primary_gateways', 'ADDRESS', noEffectHelp),
]

/**
 * All flags of `muster agent`. `-config-file` and `-config-dir` form one ordered list, and each accepts a file or a
 * directory.
 */
export const agentFlags: readonly AgentFlag[] = [
  {
    name: 'config-dir',
    aliases: ['config-file'],
    type: 'string',
    repeatable: true,
    placeholder: 'PATH',
    help: 'Config file, or directory of .json, .json5 and .hcl files. Repeatable',
  },
  {
    name: 'deploy-dir',
    type: 'string',
    placeholder: 'FOLDER',
    help: 'After the other config paths, load FOLDER/common and FOLDER/hosts/NODE, which need not exist yet',
  },
  {
    name: 'config-format',
    type: 'string',
    placeholder: 'json|hcl',
    help: 'Parse all config files in this format, regardless of extension',
  },
  expandEnvFlag,
  {
    name: 'hcl',
    type: 'string',
    repeatable: true,
    placeholder: 'TEXT',
    help: 'HCL settings that override all other sources. Repeatable',
  },
  { name: 'dev', type: 'bool', help: 'Development mode: keep all state in memory' },
  {
    name: 'dry-run',
    type: 'bool',
    help: 'Start nothing, and exit with 1 if the agent would not start, or has an unusable value',
  },
  boolFlag(
    'insecure',
    'insecure',
    'Allow ports that admit other machines without a credential. Also: MUSTER_INSECURE=1',
  ),
  stringFlag('data-dir', 'data_dir', 'FOLDER', 'Directory for agent state. Default: muster-data'),
  stringFlag('node', 'node_name', 'NAME', 'Name of this node. Default: the host name'),
  stringFlag('node-id', 'node_id', 'UUID', 'Stable ID of this node. Default: generated once and persisted'),
  { ...listFlag('node-meta', 'node_meta', 'KEY:VALUE', 'Metadata of this node. Repeatable'), shape: 'pair' },
  { ...stringFlag('datacenter', 'datacenter', 'NAME', 'Name of the datacenter. Default: dc1'), aliases: ['dc'] },
  boolFlag('server', 'server', 'Run as a server, which stores the catalog. Implied if the agent joins no others'),
  boolFlag('bootstrap', 'bootstrap', 'Become the leader without waiting for other servers'),
  intFlag(
    'bootstrap-expect',
    'bootstrap_expect',
    'Number of servers to wait for before forming a cluster; 1 bootstraps immediately',
  ),
  stringFlag(
    'bind',
    'bind_addr',
    'ADDRESS',
    'Bind address for cluster traffic. Default: 0.0.0.0, or 127.0.0.1 for a single server',
  ),
  stringFlag(
    'advertise',
    'advertise_addr',
    'ADDRESS',
    'Address advertised to other agents. Default: the -bind address',
  ),
  stringFlag('advertise-wan', 'advertise_addr_wan', 'ADDRESS', 'Address advertised to other datacenters'),
  stringFlag('client', 'client_addr', 'ADDRESSES', 'Bind addresses for HTTP and DNS. Default: 127.0.0.1'),
  stringFlag('domain', 'domain', 'DOMAIN', 'DNS domain to serve. Default: consul.'),
  stringFlag('alt-domain', 'alt_domain', 'DOMAIN', 'Additional DNS domain to serve'),
  intFlag('http-port', 'ports.http', 'HTTP API port. Default: 8500'),
  intFlag('https-port', 'ports.https', 'HTTPS API port; requires cert_file and key_file. Default: -1 (disabled)'),
  intFlag('dns-port', 'ports.dns', 'DNS port, UDP and TCP. Default: 8600'),
  intFlag('server-port', 'ports.server', 'Raft port, for other servers. Default: 8300'),
  intFlag('serf-lan-port', 'ports.serf_lan', 'Cluster port, for other agents. Default: 8301'),
  intFlag('serf-wan-port', 'ports.serf_wan', 'WAN port, for servers of other datacenters. Default: 8302'),
  listFlag('recursor', 'recursors', 'ADDRESS', 'Upstream DNS server for all other names. Repeatable'),
  listFlag(
    'allow-write-http-from',
    'http_config.allow_write_http_from',
    'CIDR',
    'Network allowed to write over HTTP. Repeatable',
  ),
  boolFlag('ui', 'ui_config.enabled', 'Serve the web UI'),
  stringFlag('ui-content-path', 'ui_config.content_path', 'PATH', 'URL path of the web UI. Default: /ui/'),
  stringFlag(
    'ui-dir',
    'ui_config.dir',
    'FOLDER',
    'Directory with a custom web UI to serve instead of the built-in one',
  ),
  boolFlag('enable-script-checks', 'enable_script_checks', 'Allow script checks from files and the HTTP API'),
  boolFlag('enable-local-script-checks', 'enable_local_script_checks', 'Allow script checks from files only'),
  boolFlag('auto-reload-config', 'auto_reload_config', 'Reload config files when they change. Default: true'),
  stringFlag(
    'default-query-time',
    'default_query_time',
    'DURATION',
    'Default wait time of a blocking query. Default: 300s',
  ),
  stringFlag('max-query-time', 'max_query_time', 'DURATION', 'Maximum wait time of a blocking query. Default: 600s'),
  intFlag('check_output_max_size', 'check_output_max_size', 'Maximum size of check output in bytes. Default: 4096'),
  boolFlag('disable-host-node-id', 'disable_host_node_id', 'Set to false to derive the node ID from the host'),
  stringFlag('log-level', 'log_level', 'LEVEL', 'TRACE, DEBUG, INFO, WARN or ERR. Default: INFO'),
  boolFlag('log-json', 'log_json', 'Log in JSON format'),
  stringFlag('log-file', 'log_file', 'FILE', 'Also log to this file'),
  intFlag('log-rotate-bytes', 'log_rotate_bytes', 'Size at which the log file is rotated'),
  stringFlag(
    'log-rotate-duration',
    'log_rotate_duration',
    'DURATION',
    'Age at which the log file is rotated. Default: 24h',
  ),
  intFlag('log-rotate-max-files', 'log_rotate_max_files', 'Old log files to keep; 0 keeps all'),
  stringFlag('pid-file', 'pid_file', 'FILE', 'File to write the process ID to'),
  ...joinFlags,
  ...noEffectFlags,
]

/** Returns the config files and directories from the command line, in order. */
export const configPaths = (flags: ParsedFlags): readonly string[] => flags.values.get('config-dir') ?? []
