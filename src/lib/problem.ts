/** Every kind of problem and its severity. Each has an entry in the troubleshooting chapter. */
export const problemSeverities = {
  'config-error': 'error',
  'config-warning': 'warning',
  'config-overridden': 'warning',
  'restart-required': 'warning',
  'not-listening': 'error',
  'address-lost': 'error',
  'address-family': 'error',
  'cluster-port-closed': 'error',
  'certificate-expiring': 'warning',
  'certificate-expired': 'error',
  'certificate-not-yet-valid': 'error',
  'sync-denied': 'error',
  'sync-node-denied': 'warning',
  'sync-behind': 'error',
  'check-retained': 'warning',
  'checks-late': 'warning',
  'alias-unreadable': 'error',
  'advisory-failing': 'warning',
  'registrations-unsaved': 'error',
  'registrations-lost': 'warning',
  'disk-nearly-full': 'warning',
  'disk-full': 'error',
  'write-failed': 'error',
  'store-unwritable': 'error',
  'change-log-gap': 'warning',
  'change-log-copy-failed': 'warning',
  'template-failed': 'error',
  'template-waiting': 'warning',
  'template-serving-critical': 'warning',
  'watch-failed': 'warning',
  'source-unreachable': 'error',
  'source-error': 'error',
  'source-warning': 'warning',
  'views-stale': 'warning',
  'query-failover-failed': 'warning',
  'dns-serving-critical': 'warning',
  'request-flood': 'warning',
  'rate-limited': 'warning',
  'watch-limit': 'error',
  'server-overloaded': 'warning',
  'not-enrolled': 'error',
  'no-servers': 'error',
  'cluster-mismatch': 'warning',
  'cluster-changed': 'warning',
  'member-outdated': 'error',
  'node-awaited': 'warning',
  'no-leader': 'error',
  'node-name-retained': 'warning',
  'node-rejected': 'error',
  'server-unreachable': 'warning',
  'data-diverged': 'warning',
  'etcd-data-differs': 'error',
  'etcd-unreachable': 'error',
  'etcd-near-quota': 'warning',
  'etcd-full': 'error',
  'snapshot-failed': 'error',
  'snapshot-overdue': 'error',
  'restore-incomplete': 'error',
  'declared-conflict': 'warning',
  'declared-rejected': 'error',
  'declared-unreadable': 'error',
  'declared-unchecked': 'error',
  'declared-orphaned': 'warning',
  'declared-unusable': 'error',
  'declared-failover': 'warning',
  'declared-host-name': 'warning',
  'acl-unapplied': 'warning',
  'acl-not-enforced': 'error',
  'acl-previous-token': 'warning',
  'acl-token-unknown': 'error',
  'acl-tokens-revived': 'warning',
  'acl-tokens-postdated': 'warning',
  'acl-unbound-tokens': 'warning',
  'acl-replication-failing': 'error',
  'catalog-unreadable': 'error',
  'catalog-unused': 'warning',
  'move-failed': 'error',
  'mirror-failing': 'error',
  'mirror-behind': 'error',
  'mirror-incomplete': 'warning',
  'mirror-refused': 'error',
  'mirror-unprotected': 'error',
  'mirror-exclusion': 'error',
  'export-failing': 'error',
  'export-conflict': 'error',
  'export-held': 'error',
  'export-unprotected': 'error',
  'export-stopped': 'error',
} as const

export type ProblemCode = keyof typeof problemSeverities

/** The permission to read one name, or all names with a prefix. `secrets` stands for `acl:write`. */
export interface ReadPermission {
  readonly resource: 'node' | 'service' | 'key' | 'query' | 'acl' | 'secrets'
  readonly name: string
  readonly isPrefix?: boolean | undefined
}

/** Who may see the subject of a problem. Other callers get `otherwise` as its subject, or do not see the problem. */
export interface ProblemVisibility {
  readonly requires: readonly ReadPermission[]
  readonly otherwise?: string | undefined
}

/** Something that is wrong with an agent now. */
export interface Problem {
  readonly code: ProblemCode
  /** What is affected, such as a file, a setting or an endpoint. */
  readonly subject: string
  readonly cause: string
  readonly remedy: string
  /** Unix milliseconds, if known. */
  readonly since?: number | undefined
  /** The position in a config file, if the problem is in one. */
  readonly at?: { readonly file: string; readonly line: number } | undefined
  /** For a problem that affects the files, the kind of its cause. Unlike the cause, it is reported to the servers. */
  readonly kind?: string
  /** The settings whose tokens this problem blames, such as `acl.tokens.agent`. */
  readonly tokenKeys?: readonly string[] | undefined
  /** Required if its source hides the problem or its subject from some callers, so that the servers can do the same. */
  readonly visibility?: () => ProblemVisibility
}
