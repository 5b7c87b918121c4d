import type { CheckKeys } from './key.js'

/** Keys common to all checks. Their HTTP names depend on where the check appears. */
export const entryKeys: CheckKeys = {
  id: {
    value: 'text',
    description:
      'Unique on this node. Default: `name`, or `service:<service id>` for a service check, numbered if there are several.',
    default: '',
  },
  name: { value: 'text', description: 'Display name. Required outside of a service.', default: '' },
  notes: { value: 'text', description: 'Free text.', default: '' },
  service_id: {
    value: 'text',
    description: 'Service that this check belongs to. Empty for a node check.',
    default: '',
  },
  serviceid: { value: 'text', description: 'Alias of `service_id`.', aliasOf: 'service_id' },
  token: {
    value: 'text',
    description: 'ACL token that this check is registered with.',
    default: '',
  },
  status: {
    value: 'text',
    description: 'Status before the first result.',
    default: 'critical',
    schema: { enum: ['passing', 'warning', 'critical', ''] },
  },
}

/** Keys for scheduling, TLS and result handling, shared by several or all kinds. */
export const runKeys: CheckKeys = {
  interval: {
    value: 'duration',
    description: 'Time between runs; at least 1s. Required except for `ttl` and `alias_*` checks.',
    api: ['Interval'],
  },
  timeout: {
    value: 'duration',
    description: 'Timeout for each run. Default: 10s, or 30s for scripts.',
    api: ['Timeout'],
  },
  tls_server_name: {
    value: 'text',
    description: 'Name expected in the certificate.',
    default: '',
    api: ['TLSServerName', 'tls_server_name'],
  },
  tls_skip_verify: {
    value: 'flag',
    description: 'Accept any certificate.',
    default: false,
    api: ['TLSSkipVerify', 'tls_skip_verify'],
  },
  tlsskipverify: { value: 'flag', description: 'Alias of `tls_skip_verify`.', aliasOf: 'tls_skip_verify' },
  advisory: {
    value: 'flag',
    description:
      'Report a failure as a warning of the agent, and never remove an instance. The check is not in the catalog.',
    default: false,
    api: ['Advisory'],
    inCatalog: false,
  },
  output_max_size: {
    value: 'count',
    description: 'Maximum bytes of output to store. The lower of this and `check_output_max_size` applies.',
    default: 4096,
    api: ['OutputMaxSize'],
  },
  success_before_passing: {
    value: 'count',
    description: 'Consecutive successes before the check passes.',
    default: 0,
    api: ['SuccessBeforePassing'],
    schema: { minimum: 0 },
    inCatalog: false,
  },
  failures_before_warning: {
    value: 'count',
    description: 'Consecutive failures before the check warns. Default: `failures_before_critical`.',
    default: 0,
    api: ['FailuresBeforeWarning'],
    schema: { minimum: 0 },
    inCatalog: false,
  },
  failures_before_critical: {
    value: 'count',
    description: 'Consecutive failures before the check is critical.',
    default: 0,
    api: ['FailuresBeforeCritical'],
    schema: { minimum: 0 },
    inCatalog: false,
  },
  deregister_critical_service_after: {
    value: 'duration',
    description:
      'Deregister the service after this check has been critical for this long; at least 1m. A service that a file or a container declares stays registered, so that it returns to DNS when it recovers.',
    api: ['DeregisterCriticalServiceAfter', 'deregister_critical_service_after'],
  },
  deregistercriticalserviceafter: {
    value: 'duration',
    description: 'Alias of `deregister_critical_service_after`.',
    aliasOf: 'deregister_critical_service_after',
  },
}

const enterpriseOnly = {
  'x-effect': 'none',
  'x-effect-note': 'it is a Consul Enterprise feature',
}

/** Accepted only in files. */
export const enterpriseKeys: CheckKeys = {
  namespace: { value: 'text', description: 'Namespace.', default: '', schema: enterpriseOnly },
  partition: { value: 'text', description: 'Admin partition.', default: '', schema: enterpriseOnly },
}
