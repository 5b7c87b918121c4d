import type { FlagSpec } from '../../lib/process/flags.js'

/** A flag of consul-template, and the key of its configuration files that sets the same thing. */
type TemplateFlag = FlagSpec & { readonly key?: string }

const text = (name: string, key: string, placeholder: string, help: string): TemplateFlag => ({
  name,
  key,
  type: 'string',
  placeholder,
  help,
})
const bool = (name: string, key: string, help: string): TemplateFlag => ({ name, key, type: 'bool', help })

export const templateFlags: readonly TemplateFlag[] = [
  {
    name: 'template',
    type: 'string',
    repeatable: true,
    placeholder: 'IN:OUT[:COMMAND]',
    help: 'a source, its destination and a command to run after each write; repeatable',
  },
  {
    name: 'config',
    type: 'string',
    repeatable: true,
    placeholder: 'PATH',
    help: "a file or directory in consul-template's format; repeatable; flags override it",
  },
  bool('once', 'once', 'render each template once, run its command and exit'),
  { name: 'dry', type: 'bool', help: 'print the output instead of writing files or running commands' },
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
  text('log-level', 'log_level', 'LEVEL', 'trace, debug, info, warn (default) or error'),
  text('reload-signal', 'reload_signal', 'SIGNAL', 'reloads the configuration (default SIGHUP)'),
  text('kill-signal', 'kill_signal', 'SIGNAL', 'stops the command, as SIGINT and SIGTERM do'),
  { name: 'max-stale', type: 'string', placeholder: 'DURATION', help: 'has no effect, since reads are never stale' },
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
  text('consul-auth', 'consul.auth', 'USER[:PASSWORD]', 'HTTP basic authentication'),
  bool('consul-ssl', 'consul.ssl.enabled', 'use HTTPS; the default if a CA or a certificate is given'),
  bool('consul-ssl-verify', 'consul.ssl.verify', "verify the agent's certificate (default true)"),
  text('consul-ssl-ca-cert', 'consul.ssl.ca_cert', 'FILE', "PEM file with the CA of the agent's certificate"),
  text('consul-ssl-ca-path', 'consul.ssl.ca_path', 'DIR', 'directory of PEM files with CA certificates'),
  text('consul-ssl-cert', 'consul.ssl.cert', 'FILE', 'PEM file with the client certificate, and by default its key'),
  text('consul-ssl-key', 'consul.ssl.key', 'FILE', 'PEM file with the client key'),
  text('consul-ssl-server-name', 'consul.ssl.server_name', 'NAME', "name to expect in the agent's certificate"),
  bool('consul-retry', 'consul.retry.enabled', 'with -once: retry failed requests (default true)'),
  {
    ...text(
      'consul-retry-attempts',
      'consul.retry.attempts',
      'COUNT',
      'with -once: retries before giving up; 0 for no limit (default 12)',
    ),
    type: 'int',
  },
  text(
    'consul-retry-backoff',
    'consul.retry.backoff',
    'DURATION',
    'delay before the first retry; it then doubles (default 250ms)',
  ),
  text(
    'consul-retry-max-backoff',
    'consul.retry.max_backoff',
    'DURATION',
    'longest delay between retries; 0 for no limit (default 5s)',
  ),
]

/** Keys of consul-template that only tune it. They cause a warning. */
export const ineffectiveKeys =
  /^(?:max_stale|block_query_wait|err_on_failed_lookup|(?:deduplicate|syslog|log_file|vault|nomad|consul\.transport)\.)/
