import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import type { Settings } from '../../config/index.js'
import { createRpcClient, fetchCertificate } from '../../cluster/rpc/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import {
  ClusterIdentity,
  FileIdentity,
  AutoEncryptIdentity,
  type AgentIdentity,
  type AgentNames,
  type CertificateReloader,
  type KeyIdentity,
} from '../../lib/tls/index.js'
import type { AgentTokens } from '../acl/agent-tokens.js'
import { openKeyring } from './keyring-file.js'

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
  const byKey = identityByKey(settings, names, deps)
  const asksForFiles = rules.verifyIncoming || rules.verifyOutgoing || autoEncrypt.tls || autoEncrypt.allowTls
  // While this agent accepts plaintext RPCs, its peers may switch to certificates before it does.
  if (byKey?.verifyIncoming === true && !asksForFiles) return { agent: byKey, raft: byKey }
  const withFiles = (more: KeyIdentity | undefined): FileIdentity =>
    new FileIdentity({ files, byKey: more, rules, autoEncrypt, datacenter, domain })
  const isHandedOne = byKey === undefined && autoEncrypt.tls && !server
  const agent = withFiles(isHandedOne ? identityByServers(withFiles(undefined), names, deps) : byKey)
  return { agent, raft: byKey && raftIdentity(byKey, agent) }
}

/** Raft traffic is encrypted whenever RPCs are, whichever setting enables that. */
const raftIdentity = (byKey: ClusterIdentity, agent: AgentIdentity): Identities['raft'] => ({
  get keys() {
    return byKey.keys
  },
  get verifyOutgoing() {
    return agent.verifyOutgoing
  },
})

function identityByKey(
  settings: Settings,
  names: AgentNames,
  { clock, log }: IdentityDeps,
): ClusterIdentity | undefined {
  const keyring = openKeyring(settings, log.child('cluster'))
  if (keyring === undefined) return undefined
  const { encryption, server, lone } = settings
  const maySign = keyring.keys[0].servers.issuer !== undefined
  if (server && !lone && !maySign)
    throw new MusterError('KEYRING_FILE', 'this agent is configured as a server but has only a join key', {
      hint: 'if this is a client machine, remove "server" and any secrets of the servers from its files. On a server, remove serf/local.keyring from the data directory, and set "encrypt" to the full key',
    })
  return new ClusterIdentity({
    keyring,
    // An agent with no role acts as a server until it joins a cluster, and may have only a join key.
    kind: server && maySign ? 'server' : 'client',
    names,
    verifyIncoming: encryption.encryptVerifyIncoming,
    verifyOutgoing: encryption.encryptVerifyOutgoing,
    now: () => clock.now(),
  })
}

/** @param requester the identity used to request a certificate: it verifies servers but presents no certificate */
const identityByServers = (
  applicant: AgentIdentity,
  names: AgentNames,
  { clock, tokens }: IdentityDeps,
): AutoEncryptIdentity =>
  new AutoEncryptIdentity(
    async address => {
      const client = createRpcClient({ clock, secured: { identity: applicant, trusted: 'servers' } })
      try {
        return await fetchCertificate(client, address, names, tokens.agent)
      } finally {
        client.close()
      }
    },
    () => clock.monotonic(),
  )
