import type { Clock } from '../common/clock.js'
import { MusterError } from '../common/errors.js'
import type { Settings } from '../config/index.js'
import { createRpcClient, fetchCertificate } from '../rpc/index.js'
import type { Logger } from '../telemetry/index.js'
import {
  ClusterIdentity,
  FileIdentity,
  HandedIdentity,
  type AgentIdentity,
  type AgentNames,
  type KeptCertificates,
  type KeyIdentity,
} from '../tls/index.js'
import type { AgentTokens } from './agent-tokens.js'
import { openKeyring } from './keyring-file.js'

/** What this agent proves itself to others with. */
export interface Identities {
  /** On the cluster ports. */
  readonly agent: AgentIdentity
  /** What its etcd proves itself to others with, which is its encryption key always; undefined where it has none. */
  readonly raft: Pick<ClusterIdentity, 'keys' | 'verifyOutgoing'> | undefined
}

interface IdentityParts {
  readonly nodeId: string
  readonly clock: Clock
  readonly log: Logger
  /** Those of `tls.internal_rpc`. */
  readonly files: KeptCertificates
  readonly tokens: Pick<AgentTokens, 'agent'>
}

/**
 * An agent with an encryption key proves itself by that, unless its settings ask for certificates of files between
 * agents: those take the place of the key on the cluster ports.
 * @throws MusterError KEYRING_FILE where its keys cannot be used
 */
export function openIdentities(settings: Settings, parts: IdentityParts): Identities {
  const { tls, autoEncrypt, server, nodeName, datacenter, domain, advertiseAddr, advertiseAddrWan } = settings
  const { nodeId, files } = parts
  const { internalRpc: rules } = tls
  const names = { node: nodeName, nodeId, datacenter, addresses: [...new Set([advertiseAddr, advertiseAddrWan])] }
  const byKey = identityByKey(settings, names, parts)
  const asksForFiles = rules.verifyIncoming || rules.verifyOutgoing || autoEncrypt.tls || autoEncrypt.allowTls
  // While an agent takes calls in the clear, others may go over to certificates before it does.
  if (byKey?.verifyIncoming === true && !asksForFiles) return { agent: byKey, raft: byKey }
  const withFiles = (more: KeyIdentity | undefined): FileIdentity =>
    new FileIdentity({ files, byKey: more, rules, autoEncrypt, datacenter, domain })
  const isHandedOne = byKey === undefined && autoEncrypt.tls && !server
  const agent = withFiles(isHandedOne ? identityByServers(withFiles(undefined), names, parts) : byKey)
  return { agent, raft: byKey && raftIdentity(byKey, agent) }
}

/** Where calls between agents are encrypted, Raft is too, whichever setting asks for it. */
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
  { clock, log }: IdentityParts,
): ClusterIdentity | undefined {
  const keyring = openKeyring(settings, log.child('cluster'))
  if (keyring === undefined) return undefined
  const { encryption, server, lone } = settings
  const maySign = keyring.keys[0].servers.issuer !== undefined
  if (server && !lone && !maySign)
    throw new MusterError('KEYRING_FILE', 'this agent is configured as a server but has only a join key', {
      hint: 'remove serf/local.keyring from its data directory, and set "encrypt" to the full key',
    })
  return new ClusterIdentity({
    keyring,
    // An agent without a role counts as a server until it joins others, and may have a join key for that.
    kind: server && maySign ? 'server' : 'client',
    names,
    verifyIncoming: encryption.encryptVerifyIncoming,
    verifyOutgoing: encryption.encryptVerifyOutgoing,
    now: () => clock.now(),
  })
}

/** @param applicant what the agent is before it has a certificate: it knows servers, and shows them nothing */
const identityByServers = (
  applicant: AgentIdentity,
  names: AgentNames,
  { clock, tokens }: IdentityParts,
): HandedIdentity =>
  new HandedIdentity(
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
