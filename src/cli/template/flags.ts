import { boolFlag, stringFlag, type FlagSpec } from '../../lib/process/flags.js'

/** A flag of consul-template, and the key of its configuration files that sets the same thing. */
type TemplateFlag = FlagSpec & { readonly key?: string }

const text = (name: string, key: string, placeholder: string, help: string): TemplateFlag => ({
  ...stringFlag(name, placeholder, help),
  key,
})
const bool = (name: string, key: string, help: string): TemplateFlag => ({ ...boolFlag(name, help), key })
const int = (name: string, key: string, help: string): TemplateFlag => ({
  ...text(name, key, 'COUNT', help),
  type: 'int',
})
const list = (...spec: Parameters<typeof text>): TemplateFlag => ({ ...text(...spec), repeatable: true })

const ineffective = (type: 'string' | 'bool', help: string, names: string): readonly TemplateFlag[] =>
  names.split(/\s+/).map(name => ({ name, type, help: `no effect: ${help}` }))
const transport = (program: string, names: string): string => names.replace(/\S+/g, `${program}-transport-$&`)
const transportValues = 'dial-timeout dial-keep-alive max-idle-conns-per-host tls-handshake-timeout'

/** Flags of consul-template that only tune it, or configure what no template here can use. They cause a warning. */
export const ineffectiveFlags: readonly TemplateFlag[] = [
  ineffective('bool', 'each instance makes its own queries', 'dedup'),
  ineffective('bool', 'the log goes to stderr and -log-file', 'syslog'),
  ineffective('string', 'the log goes to stderr and -log-file', 'syslog-facility syslog-name'),
  ineffective('string', 'muster manages its connections itself', transport('consul', transportValues)),
  ineffective('bool', 'muster manages its connections itself', transport('consul', 'disable-keep-alives')),
  ineffective(
    'string',
    'templates cannot use Vault',
    `vault-addr vault-token vault-agent-token-file vault-client-user-agent vault-default-lease-duration
    vault-retry-attempts vault-retry-backoff vault-retry-max-backoff
    vault-ssl-ca-cert vault-ssl-ca-path vault-ssl-cert vault-ssl-key vault-ssl-server-name
    ${transport('vault', `${transportValues} max-conns-per-host`)}`,
  ),
  ineffective(
    'bool',
    'templates cannot use Vault',
    'vault-renew-token vault-unwrap-token vault-retry vault-ssl vault-ssl-verify vault-transport-disable-keep-alives',
  ),
].flat()

export const templateFlags: readonly TemplateFlag[] = [
  stringFlag(
    'template',
    'IN:OUT[:COMMAND]',
    'a source, its destination and a command to run after each write; repeatable',
    { repeatable: true },
  ),
  stringFlag('config', 'PATH', "a file or directory in consul-template's format; repeatable; flags override it", {
    repeatable: true,
  }),
  bool('once', 'once', 'render each template once, run its command and exit'),
  boolFlag('dry', 'print the output instead of writing files or running commands'),
  bool('parse-only', 'parse_only', 'check the configuration and the syntax of the templates, and exit'),
  text('wait', 'wait', 'MIN[:MAX]', 'batch changes, for templates without their own wait'),
  text(
    'default-left-delimiter',
    'default_delimiters.left',
    'TEXT',
    'opens an action, for templates without their own delimiter',
  ),
  text('default-right-delimiter', 'default_delimiters.right', 'TEXT', 'closes an action'),
  bool('template-error-fatal', 'template_error_fatal', 'exit on an error in a template (default false)'),
  text('exec', 'exec.command', 'COMMAND', 'a child process to start once every template is rendered'),
  text('exec-reload-signal', 'exec.reload_signal', 'SIGNAL', 'sent to the child after a change (default: restart it)'),
  text('exec-kill-signal', 'exec.kill_signal', 'SIGNAL', 'stops the child (default SIGINT; SIGTERM is forwarded)'),
  text('exec-kill-timeout', 'exec.kill_timeout', 'DURATION', 'time after that signal until SIGKILL (default 30s)'),
  text('exec-splay', 'exec.splay', 'DURATION', 'longest random delay before a reload or restart of the child'),
  bool('exec-env-pristine', 'exec.env.pristine', 'the child inherits no environment variables'),
  list('exec-env-custom', 'exec.env.custom', 'NAME=VALUE', 'a variable for the child; repeatable'),
  list('exec-env-allowlist', 'exec.env.allowlist', 'GLOB', 'the child inherits only such variables; repeatable'),
  list('exec-env-denylist', 'exec.env.denylist', 'GLOB', 'the child does not inherit such variables; repeatable'),
  text('log-level', 'log_level', 'LEVEL', 'trace, debug, info, warn (default) or error'),
  text('log-file', 'log_file.path', 'FILE', 'also write the log to this file, with a timestamp in its name'),
  int('log-rotate-bytes', 'log_file.log_rotate_bytes', 'start a new log file at this size (default 0: never)'),
  text(
    'log-rotate-duration',
    'log_file.log_rotate_duration',
    'DURATION',
    'start a new log file at this age (default 24h)',
  ),
  int('log-rotate-max-files', 'log_file.log_rotate_max_files', 'old log files to retain (default 0: all; -1: none)'),
  text('reload-signal', 'reload_signal', 'SIGNAL', 'reloads the configuration (default SIGHUP)'),
  text('kill-signal', 'kill_signal', 'SIGNAL', 'stops the command, as SIGINT and SIGTERM do'),
  stringFlag('max-stale', 'DURATION', 'has no effect, since reads are never stale'),
  text('pid-file', 'pid_file', 'FILE', 'write the process ID to this file'),
  {
    ...text(
      'consul-addr',
      'consul.address',
      'ADDRESS',
      'agent address (default 127.0.0.1:8500; MUSTER_HTTP_ADDR, CONSUL_HTTP_ADDR)',
    ),
    aliases: ['http-addr'],
  },
  {
    ...text('consul-token', 'consul.token', 'TOKEN', 'ACL token (MUSTER_HTTP_TOKEN, CONSUL_HTTP_TOKEN, CONSUL_TOKEN)'),
    aliases: ['token'],
  },
  {
    ...text('consul-token-file', 'consul.token_file', 'FILE', 'file that contains the ACL token'),
    aliases: ['token-file'],
  },
  text('consul-namespace', 'consul.namespace', 'NAME', 'namespace in Consul Enterprise (CONSUL_NAMESPACE)'),
  text('consul-auth', 'consul.auth', 'USER[:PASSWORD]', 'HTTP basic authentication'),
  bool('consul-ssl', 'consul.ssl.enabled', 'use HTTPS; the default if any other -consul-ssl flag is given'),
  bool('consul-ssl-verify', 'consul.ssl.verify', "verify the agent's certificate (default true)"),
  text('consul-ssl-ca-cert', 'consul.ssl.ca_cert', 'FILE', "PEM file with the CA of the agent's certificate"),
  text('consul-ssl-ca-path', 'consul.ssl.ca_path', 'DIR', 'directory of PEM files with CA certificates'),
  text('consul-ssl-cert', 'consul.ssl.cert', 'FILE', 'PEM file with the client certificate, and by default its key'),
  text('consul-ssl-key', 'consul.ssl.key', 'FILE', 'PEM file with the client key'),
  text('consul-ssl-server-name', 'consul.ssl.server_name', 'NAME', "name to expect in the agent's certificate"),
  bool('consul-retry', 'consul.retry.enabled', 'with -once: retry failed requests (default true)'),
  int(
    'consul-retry-attempts',
    'consul.retry.attempts',
    'with -once: retries before giving up; 0 for no limit (default 12)',
  ),
  {
    ...text(
      'consul-retry-backoff',
      'consul.retry.backoff',
      'DURATION',
      'delay before the first retry; it then doubles (default 250ms)',
    ),
    aliases: ['retry'],
  },
  text(
    'consul-retry-max-backoff',
    'consul.retry.max_backoff',
    'DURATION',
    'longest delay between retries; 0 for no limit (default 5s)',
  ),
  { name: 'version', aliases: ['v'], type: 'bool', help: 'print the version and exit' },
  ...ineffectiveFlags,
]

/** Config file keys that, like {@link ineffectiveFlags}, only cause a warning. */
export const ineffectiveKeys =
  /^(?:(?:max_stale|block_query_wait|err_on_failed_lookup|exec\.(?:enabled|timeout))$|(?:deduplicate|syslog|vault|nomad|consul\.transport)\.)/
