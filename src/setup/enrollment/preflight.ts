import { randomBytes, randomUUID } from 'node:crypto'
import path from 'node:path'
import type { Catalog } from '../../catalog/index.js'
import { assertRoleSupported, type Settings } from '../../config/index.js'
import { MusterError } from '../../lib/errors.js'
import { count } from '../../lib/text/count.js'
import { readEncryptionKey } from '../../lib/tls/index.js'
import type { AgentEnrollment } from '../../model/acl/enrollment.js'
import type { JoinString } from '../../model/acl/join-string.js'
import { etcdVersion } from '../../store/etcd/supervisor/index.js'
import { unavailablePort } from '../unavailable-port.js'
import type { AgentConfig } from '../agent-config.js'
import { initFileIn } from '../init-file.js'
import { assertNoDataLoss } from '../single-server-data.js'

export interface PreflightDeps {
  readonly config: AgentConfig
  readonly catalog: Catalog
  /** The name to enroll under. */
  readonly node: string
  /** Whether the join token is for the cluster whose key this agent has. */
  readonly isOwnCluster: boolean
  /** Whether the agent has opened its cluster ports. */
  readonly isListening: boolean
}

/** A valid datacenter name that stands in for the one which the servers have yet to report. */
const anyDatacenter = '_'

const unfit = (reason: string, hint: string): MusterError =>
  new MusterError('ENROLL_UNFIT', reason, { status: 409, hint })

/**
 * Checks that the agent can run in the role of a join token, before a use of it is spent. Resolves with the configured
 * datacenter, or '' if there is none.
 */
export async function preflight(token: JoinString, deps: PreflightDeps): Promise<string> {
  const { config, catalog, isOwnCluster, isListening } = deps
  const { settings } = config
  if (settings.dataDir === '') throw unfit('this agent runs with -dev', 'start it with a -data-dir instead')
  if (!isOwnCluster) assertNotInitialized(config, catalog)
  const isServerAgain = token.server && isOwnCluster
  if (config.readHistory(settings.dataDir).etcd && !isServerAgain)
    throw unfit('this agent has the data of a server in a cluster', 'stop it, and empty its data directory')
  if (settings.engine === 'lmdb')
    assertNoDataLoss(catalog, settings.nodeName, token.server ? config.preview().declared : undefined)
  const enrollment = provisional(token, deps.node, settings)
  const next = settingsWith(enrollment, config)
  if (next.server !== token.server || next.engine === 'lmdb')
    throw unfit(
      `the join token is for ${roleOf(token)} in an existing cluster, but the configuration of this agent contradicts that`,
      'remove "server", "bootstrap" and "bootstrap_expect" from its files and flags, or use another token',
    )
  assertNoOtherCredentials(token, next, enrollment, config)
  assertRoleSupported(next)
  if (next.engine === 'etcd') await etcdVersion(next.etcd.program)
  const port = await unavailablePort(settings, next, isListening)
  if (port !== undefined) throw unfit(`the agent cannot listen on ${port.address}`, port.hint)
  return next.datacenter === anyDatacenter ? '' : next.datacenter
}

/** Names the way back for a machine on which `muster init` was run in place of `muster join`. */
function assertNotInitialized({ settings, initial }: AgentConfig, { members }: Catalog): void {
  const file = initFileIn(initial.load)
  if (file === undefined || !settings.acl.enabled) return
  const others = members.all().filter(({ state }) => state !== 'left').length - 1
  throw unfit(
    `"muster init" has made this agent the first server of another cluster${others > 0 ? `, which ${count(others, 'other machine')} joined` : ''}`,
    `to discard that cluster and its data, stop the agent, delete ${path.resolve(file)} and everything in ${path.resolve(settings.dataDir)}, start the agent, and repeat this command`,
  )
}

const roleOf = ({ server }: Pick<JoinString, 'server'>): string => (server ? 'a server' : 'a client agent')

/** @throws MusterError ENROLL_UNFIT if the agent would not start with this enrollment */
export function settingsWith(enrollment: AgentEnrollment, config: Pick<AgentConfig, 'preview'>): Settings {
  const { settings, diagnostics } = config.preview({ enrollment })
  if (settings !== undefined) return settings
  const { message = '', hint = 'run "muster validate"' } = diagnostics.find(one => one.severity === 'error') ?? {}
  throw unfit(`the configuration is not valid for ${roleOf(enrollment)}: ${message}`, hint)
}

/** Rejects an agent that has another key or other tokens, which would override those of the enrollment. */
function assertNoOtherCredentials(
  token: JoinString,
  next: Settings,
  { key, secrets }: AgentEnrollment,
  config: AgentConfig,
): void {
  const { encrypt } = next.encryption
  if (encrypt !== key && (encrypt === '' || readEncryptionKey(encrypt).servers.publicKey !== token.ca))
    throw unfit('"encrypt" is not the key that the join token is for', 'remove that setting from this agent')
  if (next.acl.tokens.agent !== secrets.agent || config.hasPersistedAgentToken(next.dataDir))
    throw unfit(
      'this agent has tokens already',
      'to replace them, first back up any acl.tokens.initial_management, which may be your only copy of the management token; then remove acl.tokens from its files and acl-tokens.json from its data directory, and restart it',
    )
}

const provisional = ({ server }: JoinString, node: string, { domain }: Settings): AgentEnrollment => ({
  node,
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
