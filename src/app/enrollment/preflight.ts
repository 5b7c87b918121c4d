import { randomBytes, randomUUID } from 'node:crypto'
import type { Catalog } from '../../catalog/index.js'
import { assertRoleSupported, type Settings } from '../../config/index.js'
import { MusterError } from '../../lib/errors.js'
import { readEncryptionKey } from '../../lib/tls/index.js'
import type { AgentEnrollment } from '../../model/acl/enrollment.js'
import type { JoinString } from '../../model/acl/join-string.js'
import { etcdVersion } from '../../store/etcd/supervisor/index.js'
import { hasPersistedAgentToken } from '../acl/persisted-tokens.js'
import type { StartConfig } from '../lifecycle/read-config.js'
import { readHistory } from '../lifecycle/role-file.js'
import { assertNoDataLoss } from '../roles/single-server-data.js'

export interface PreflightDeps {
  readonly config: Pick<StartConfig, 'settings' | 'preview'>
  readonly catalog: Catalog
  /** Whether the join token is for the cluster whose key this agent has. */
  readonly isOwnCluster: boolean
}

/** A valid datacenter name that stands in for the one which the servers have yet to report. */
const anyDatacenter = '_'

const unfit = (reason: string, hint: string): MusterError =>
  new MusterError('ENROLL_UNFIT', reason, { status: 409, hint })

/**
 * Checks that the agent can run in the role of a join token, before a use of it is spent. Resolves with the configured
 * datacenter, or '' if there is none.
 */
export async function preflight(token: JoinString, { config, catalog, isOwnCluster }: PreflightDeps): Promise<string> {
  const { settings } = config
  if (settings.dataDir === '') throw unfit('this agent runs with -dev', 'start it with a -data-dir instead')
  const isServerAgain = token.server && isOwnCluster
  if (readHistory(settings.dataDir).etcd && !isServerAgain)
    throw unfit('this agent has the data of a server in a cluster', 'stop it, and empty its data directory')
  if (settings.engine === 'lmdb') assertNoDataLoss(catalog, settings.nodeName)
  const enrollment = provisional(token, settings)
  const { settings: next, diagnostics } = config.preview({ enrollment })
  const role = token.server ? 'a server' : 'a client agent'
  if (next === undefined) {
    const { message = '', hint = 'run "muster validate"' } = diagnostics.find(one => one.severity === 'error') ?? {}
    throw unfit(`the configuration is not valid for ${role}: ${message}`, hint)
  }
  if (next.server !== token.server || next.engine === 'lmdb')
    throw unfit(
      `the join token is for ${role} in an existing cluster, but the configuration of this agent contradicts that`,
      'remove "server", "bootstrap" and "bootstrap_expect" from its files and flags, or use another token',
    )
  assertNoOtherCredentials(token, next, enrollment)
  assertRoleSupported(next)
  if (next.engine === 'etcd') await etcdVersion(next.etcd.program)
  return next.datacenter === anyDatacenter ? '' : next.datacenter
}

/** They would take precedence over those of the enrollment. */
function assertNoOtherCredentials(token: JoinString, next: Settings, { key, secrets }: AgentEnrollment): void {
  const { encrypt } = next.encryption
  if (encrypt !== key && (encrypt === '' || readEncryptionKey(encrypt).servers.publicKey !== token.ca))
    throw unfit('"encrypt" is not the key that the join token is for', 'remove that setting from this agent')
  if (next.acl.tokens.agent !== secrets.agent || hasPersistedAgentToken(next.dataDir))
    throw unfit(
      'this agent has tokens already',
      'to replace them, remove acl.tokens from its files and acl-tokens.json from its data directory, and restart it',
    )
}

const provisional = ({ server }: JoinString, { nodeName, domain }: Settings): AgentEnrollment => ({
  node: nodeName,
  server,
  key: randomBytes(32).toString('base64'),
  secrets: { agent: randomUUID(), config_file_service_registration: randomUUID(), dns: randomUUID() },
  address: '127.0.0.1',
  servers: ['192.0.2.1'],
  datacenter: anyDatacenter,
  primaryDatacenter: anyDatacenter,
  domain,
  defaultPolicy: 'deny',
  downPolicy: 'deny',
  enableKeyListPolicy: false,
  enableTokenReplication: false,
})
