import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import type { Settings } from '../../config/index.js'
import { createRpcClient, fetchCertificate } from '../../cluster/rpc/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import {
  ClusterIdentity,
  CertificateFileIdentity,
  AutoEncryptIdentity,
  type AgentIdentity,
  type AgentNames,
  type CertificateReloader,
  type KeyIdentity,
} from '../../lib/tls/index.js'
import type { AgentTokens } from '../acl/agent-tokens.js'
import { openKeyring } from '../startup/keyring-file.js'

export interface Identities {
  /** Used on the cluster ports. */
  readonly agent: AgentIdentity
  /** Used by the agent's etcd and always derived from the encryption key; undefined without a key. */
  readonly raft: Pick<ClusterIdentity, 'keys' | 'verifyOutgoing'> | undefined
}

interface IdentityDeps {
  readonly nodeId: string
  readonly clock: Clock
  readonly log: Logger
  /** The certificates of `tls.internal_rpc`. */
  readonly files: CertificateReloader
  readonly tokens: Pick<AgentTokens, 'agent'>
}

/**
 * Opens the agent's identities. An agent with an encryption key authenticates with it, unless the settings require
 * file-based certificates between agents, which then replace the key on the cluster ports.
 * @throws MusterError KEYRING_FILE if the keyring is unusable
 */
export function openIdentities(settings: Settings, deps: IdentityDeps): Identities {
  const { tls, autoEncrypt, server, nodeName, datacenter, domain, advertiseAddr, advertiseAddrWan } = settings
  const { nodeId, files } = deps
  const { internalRpc: rules } = tls
  const names = { node: nodeName, nodeId, datacenter, addresses: [...new Set([advertiseAddr, advertiseAddrWan])] }
  const keyIdentity = openKeyIdentity(settings, names, deps)
  const requiresFiles = rules.verifyIncoming || rules.verifyOutgoing || autoEncrypt.tls || autoEncrypt.allowTls
  // While this agent accepts plaintext RPCs, its peers may switch to certificates before it does.
  if (keyIdentity?.verifyIncoming === true && !requiresFiles) return { agent: keyIdentity, raft: keyIdentity }
  const withFiles = (fallback: KeyIdentity | undefined): CertificateFileIdentity =>
    new CertificateFileIdentity({ files, byKey: fallback, rules, autoEncrypt, datacenter, domain })
  const usesAutoEncrypt = keyIdentity === undefined && autoEncrypt.tls && !server
  const agent = withFiles(usesAutoEncrypt ? openAutoEncryptIdentity(withFiles(undefined), names, deps) : keyIdentity)
  return { agent, raft: keyIdentity && raftIdentity(keyIdentity, agent) }
}

/** Raft traffic is encrypted whenever RPCs are, whichever setting enables that. */
const raftIdentity = (keyIdentity: ClusterIdentity, agent: AgentIdentity): Identities['raft'] => ({
  get keys() {
    return keyIdentity.keys
  },
  get verifyOutgoing() {
    return agent.verifyOutgoing
  },
})

function openKeyIdentity(
  settings: Settings,
  names: AgentNames,
  { clock, log }: IdentityDeps,
): ClusterIdentity | undefined {
  const keyring = openKeyring(settings, log.child('cluster'))
  if (keyring === undefined) return undefined
  const { encryption, server, hasNoRole } = settings
  const canSign = keyring.keys[0].servers.issuer !== undefined
  if (server && !hasNoRole && !canSign)
    throw new MusterError('KEYRING_FILE', 'this agent is configured as a server but has only a join key', {
      hint: 'if this is a client machine, remove "server" and any secrets of the servers from its files. On a server, remove serf/local.keyring from the data directory, and set "encrypt" to the full key',
    })
  return new ClusterIdentity({
    keyring,
    // An agent with no role acts as a server until it joins a cluster, and may have only a join key.
    kind: server && canSign ? 'server' : 'client',
    names,
    verifyIncoming: encryption.encryptVerifyIncoming,
    verifyOutgoing: encryption.encryptVerifyOutgoing,
    now: () => clock.now(),
  })
}

/** @param requester the identity used to request a certificate: it verifies servers but presents no certificate */
const openAutoEncryptIdentity = (
  requester: AgentIdentity,
  names: AgentNames,
  { clock, tokens }: IdentityDeps,
): AutoEncryptIdentity =>
  new AutoEncryptIdentity(async address => {
    const client = createRpcClient({ clock, secured: { identity: requester, trusted: 'servers' } })
    try {
      return await fetchCertificate(client, address, names, tokens.agent)
    } finally {
      client.close()
    }
  }, clock)
