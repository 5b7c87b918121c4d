// One line for each kind of problem, in which % stands for its subject. Problems with equal lines are listed together.
import type { ProblemCode } from '../lib/problem.js'
import { outdatedRemedy } from '../version.js'

/** With these problems, an agent does not run what its files say. */
const fileTexts = {
  'config-error': '% is invalid',
  'config-overridden': '% is overridden through the API',
  'restart-required': 'the new value of % requires a restart',
  'not-listening': 'not listening: %',
  'sync-denied': 'ACLs deny the registration of %',
  'sync-behind': 'its changes do not reach the catalog',
  'check-retained': '% is retained, although nothing declares it under that ID',
  // Needed for a rolling upgrade from 0.8.0, whose agents report this code with the kind `critical-service`.
  'service-deregistered': '% was deregistered because it was critical for too long',
  'template-failed': 'the template for % fails',
  'template-waiting': 'the template for % waits for a key',
  'declared-conflict': "the servers' files differ in %",
  'declared-rejected': 'a declaration in % is not applied',
  'declared-unreadable': 'the files for a declaration in % cannot be read',
  'declared-unchecked': 'the checks of a declared node do not run',
  'acl-unapplied': 'an ACL object in % is not applied',
} as const

const otherTexts: Readonly<Record<Exclude<ProblemCode, keyof typeof fileTexts>, string>> = {
  'config-warning': '% has a warning',
  'checks-late': 'its checks run late',
  'alias-unreadable': 'the alias % cannot read its target',
  'advisory-failing': 'the advisory % fails',
  'watch-failed': 'the handler of the watch at % fails',
  'address-lost': 'the machine has lost the address %',
  'address-family': 'a cluster port does not listen on %',
  'cluster-port-closed': 'the cluster port listens only on %',
  'certificate-expiring': 'a certificate in % expires soon',
  'certificate-expired': 'a certificate in % has expired',
  'certificate-not-yet-valid': 'a certificate in % is not valid yet',
  'sync-node-denied': "ACLs deny updates of the node's metadata",
  'registrations-lost': 'its journal of registrations was damaged',
  'registrations-unsaved': 'registrations cannot be persisted in %',
  'disk-nearly-full': 'the disk of % is nearly full',
  'disk-full': 'the disk of % is full',
  'write-failed': 'writes to % fail',
  'store-unwritable': 'the store in % cannot commit',
  'change-log-gap': 'the change log cannot be written',
  'change-log-copy-failed': 'copies of other change logs cannot be written',
  'source-unreachable': 'the container engine at % is unreachable',
  'source-error': 'a container is not registered as its labels say: %',
  'source-warning': 'a label of a container is ignored: %',
  'views-stale': 'the cached data of % is old',
  'query-failover-failed': 'a prepared query could not fail over to %',
  'dns-serving-critical': 'DNS answers for % with failing instances',
  'template-serving-critical': 'the template for % lists failing instances',
  'request-flood': 'the requests of % saturate the agent',
  'rate-limited': '% exceeds a rate limit',
  'watch-limit': '% has too many watches',
  'server-overloaded': 'the server is overloaded',
  'not-enrolled': 'the agent is not enrolled',
  'no-servers': 'no server accepts its heartbeats',
  'cluster-mismatch': '% belongs to another cluster',
  'cluster-changed': 'the agent has just moved to this cluster',
  'restore-incomplete': 'the restore of a snapshot was interrupted',
  'node-awaited': 'agents of the restored snapshot have not returned',
  'no-leader': 'the servers have no leader',
  'member-outdated': `muster is too old on %; ${outdatedRemedy}`,
  'node-name-retained': 'the agent runs under its previous host name',
  'node-rejected': 'the cluster rejects the server',
  'server-unreachable': 'a port to another server is closed',
  'data-diverged': '% has writes that the cluster lacks',
  'etcd-data-differs': 'the etcd data of % differs from that of other servers',
  'etcd-unreachable': 'etcd at % is unreachable',
  'etcd-near-quota': 'etcd is near its quota',
  'etcd-full': 'etcd is full, and rejects writes',
  'snapshot-failed': 'the last snapshot to % has failed',
  'snapshot-overdue': 'a snapshot to % is overdue',
  'declared-orphaned': 'an object of % is in force although no file declares it',
  'declared-unusable': 'a query in % has an invalid token',
  'declared-failover': 'a query in % cannot fail over',
  'declared-host-name': 'a host name in % is not resolved',
  'acl-not-enforced': '% enforces no ACLs, although other servers do',
  'acl-previous-token': 'a previous management token is still valid',
  'acl-token-unknown': 'the servers do not know the token of %',
  'acl-tokens-revived': 'a restore has made deleted % valid again',
  'acl-tokens-postdated': 'some % were created while a clock was ahead, and outlast their TTL',
  'acl-unbound-tokens': 'some agent tokens are not bound to their node',
  'acl-replication-failing': 'ACL replication from % fails',
  'catalog-unreadable': 'entries of the table % cannot be decoded',
  'catalog-unused': '% has data that the cluster lacks',
  'move-failed': 'the catalog could not be moved to etcd',
  'mirror-failing': 'the mirror cannot read from %',
  'mirror-behind': 'the mirror of % is behind',
  'mirror-incomplete': 'the mirror can no longer read some entries of %',
  'mirror-refused': 'the mirror copies nothing, to protect the data',
  'mirror-unprotected': 'mirrored data is served without a token',
  'mirror-exclusion': 'mirror.kv_exclude is not in effect',
  'export-failing': 'the export to % fails',
  'export-conflict': 'the export skips machines whose names are taken in Consul; "muster doctor" there names them',
  'export-held': 'Consul has copies of unknown nodes',
  'export-unprotected': 'Consul would serve exported data without a token',
  'export-stopped': 'the export is off, but Consul still has its copies',
}

const texts: ReadonlyMap<string, string> = new Map(Object.entries({ ...fileTexts, ...otherTexts }))

/** For the problems that concern a whole file or directory, by their `kind`. */
const wholeFileTexts: ReadonlyMap<string, string> = new Map([
  ['emptied-file', 'is empty, so its last valid version runs'],
  ['settings-retained', 'is missing, so its previous settings run'],
  ['file-held', 'is held back by an error in other settings'],
  ['removal-held', 'delays the removal of definitions'],
  ['empty-file', 'is empty'],
  ['commented-out', 'has only comments'],
  ['empty-directory', 'has no config files'],
  ['skipped-file', 'is not read'],
  ['unreadable', 'cannot be read'],
  ['dangling-link', 'is a link to nothing'],
])

/** The warnings that mean that an agent does not run what a file says. */
const unappliedKinds = new Set<string | undefined>(['emptied-file', 'file-held', 'removal-held', 'settings-retained'])

export const affectsFiles = (code: string, kind: string | undefined): boolean =>
  Object.hasOwn(fileTexts, code) || unappliedKinds.has(kind)

/** The kind of a problem with a token that the servers do not know, unless a deployment has introduced that token. */
export const earlierToken = 'earlier-token'

/**
 * Whether a problem may have a cause outside the files. The agent's gate then says whether a deployment is to
 * blame.
 */
export const mayBeEarlierFailure = (kind: string | undefined): boolean =>
  kind === 'other-datacenter'
  || kind === earlierToken
  // Needed for a rolling upgrade from 0.8.0, as is the code `service-deregistered`.
  || kind === 'critical-service'

export function problemText(code: string, subject: string, kind = ''): string {
  const ofFile = wholeFileTexts.get(kind)
  // A diagnostic on a later line is about a file that a setting names.
  if (ofFile !== undefined && !/:(?!1$)\d+$/.test(subject)) return `${subject.replace(/:1$/, '')} ${ofFile}`
  return texts.get(code)?.replace('%', () => subject) ?? `${code}: ${subject}`
}
