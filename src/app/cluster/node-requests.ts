import {
  DecisionVerifier,
  nodeAgent,
  registerManifestHandler,
  registerProtectedHandler,
  type Membership,
  type NodeAgent,
  type NodeAgentDeps,
} from '../../cluster/index.js'
import type { ClusterDeps } from './deps.js'

interface NodeRequestDeps extends Pick<NodeAgentDeps, 'decide'> {
  readonly membership: Membership
  readonly probeKey: string
}

/** Opens both sides of `?node=`: `owner` finds another node's agent, and `decisions` verifies what this one gets. */
export function openNodeRequests(
  { settings, nodeId, rpc, machine: { servicesOf, findProtected, readManifest }, clock }: ClusterDeps,
  { membership, probeKey, decide }: NodeRequestDeps,
): { readonly owner: (node: string) => NodeAgent | undefined; readonly decisions: DecisionVerifier } {
  const aclsEnabled = settings.acl.enabled
  registerProtectedHandler(rpc.server, probeKey, findProtected)
  registerManifestHandler(rpc.server, probeKey, readManifest)
  return {
    owner: node => nodeAgent({ client: rpc.client, agentRpc: rpc.agentRpc, membership, decide }, node),
    decisions: new DecisionVerifier(rpc.server, { nodeId, probeKey, aclsEnabled, servicesOf, clock }),
  }
}
