import type { Catalog } from '../../catalog/index.js'
import { enrollmentHandler, lanAddress, type Membership } from '../../cluster/index.js'
import type { RpcServer } from '../../cluster/rpc/index.js'
import { isSecondary, type Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { AgentIdentity, EncryptionKey } from '../../lib/tls/index.js'
import type { JoinTokenIssuer } from '../../model/acl/enrollment.js'

interface ServerEnrollmentDeps {
  readonly settings: Settings
  readonly identity: Pick<AgentIdentity, 'keyring' | 'verifyIncoming' | 'verifyOutgoing'>
  readonly rpcServer: Pick<RpcServer, 'handleEnrollments'>
  readonly clock: Clock
  readonly log: Logger
}

/** A join token names this many servers at most, so that it stays short enough to paste. */
const maxAddresses = 5

const unavailable = (reason: string, hint: string): MusterError =>
  new MusterError('JOIN_TOKENS_UNAVAILABLE', `join tokens need ${reason}`, { status: 409, hint })

/** Lets machines enroll at this server, and returns what the API needs to create join tokens. */
export function serveEnrollments(
  deps: ServerEnrollmentDeps,
  catalog: Catalog,
  membership: Membership,
): JoinTokenIssuer {
  const { settings, identity, rpcServer, clock, log } = deps
  const { datacenter, primaryDatacenter, domain } = settings
  const { defaultPolicy, downPolicy, enableKeyListPolicy, enableTokenReplication } = settings.acl
  const servers = () => catalog.members.servers().flatMap(({ info, state }) => (state === 'alive' ? info : []))
  rpcServer.handleEnrollments(
    enrollmentHandler({
      catalog,
      settings: {
        datacenter,
        primaryDatacenter,
        domain,
        defaultPolicy,
        downPolicy,
        enableKeyListPolicy,
        enableTokenReplication,
      },
      key: () => enrollmentKey(deps),
      servers: () => membership.servers(),
      clock,
      log: log.child('cluster'),
    }),
  )
  return {
    ca: () => identity.keyring?.keys[0].servers.publicKey,
    prepare: () => {
      const ca = enrollmentKey(deps).servers.publicKey
      return { ca, addresses: servers().slice(0, maxAddresses).map(lanAddress) }
    },
  }
}

/** @throws MusterError JOIN_TOKENS_UNAVAILABLE if an enrolled machine would not be protected, or could not work */
function enrollmentKey({ settings, identity }: ServerEnrollmentDeps): EncryptionKey {
  const { keyring, verifyIncoming, verifyOutgoing } = identity
  const setUp = 'on a single server, "muster init" enables both; for a running cluster, see docs/security.md'
  if (!settings.acl.enabled) throw unavailable('ACLs and encryption, but ACLs are disabled', setUp)
  if (keyring?.keys[0].servers.issuer === undefined)
    throw unavailable('ACLs and encryption, but this server has no encryption key', setUp)
  if (!verifyIncoming || !verifyOutgoing)
    throw unavailable('a cluster that rejects plaintext', 'remove the encrypt_verify_* settings from all agents')
  if (isSecondary(settings) && !settings.acl.enableTokenReplication)
    throw unavailable('local tokens in a secondary datacenter', 'set acl.enable_token_replication on its servers')
  return keyring.keys[0]
}
