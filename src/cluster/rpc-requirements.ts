import { fieldsOf } from '../lib/data/plain-data.js'
import type { RpcRequirements } from './rpc/index.js'
import { text } from '../lib/json/lenient.js'

/*
 * Common access requirements, passed to `RpcServer.handle`. `from` restricts callers by TLS identity, `requires` is the
 * ACL permission that they need, and `filtersBy` names the ACL resources by which the response is filtered.
 */

/** For RPCs that any agent may call without an ACL token. They change nothing and reveal no more than `/v1/status`. */
export const openToAgents = {
  from: 'agents',
  requires: 'nothing',
  filtersBy: 'nothing',
} as const satisfies RpcRequirements

/**
 * For RPCs between servers that may not yet be able to prove that they belong to the cluster. They need no ACL token,
 * and reject only a peer whose TLS certificate is not a server's.
 */
export const openToServers = { ...openToAgents, from: 'servers' } as const satisfies RpcRequirements

/**
 * For RPCs between servers that would harm the cluster if anyone else could make them. With ACLs, the caller must also
 * sign the RPC with the servers' shared secret (`ClusterKey`) or have a token with operator:write.
 */
export const serversOnly = {
  from: 'servers',
  requires: 'server',
  filtersBy: 'nothing',
} as const satisfies RpcRequirements

/**
 * For RPCs that an agent needs to participate and to serve its clients. Requires write permission on the node named by
 * the message's `node` field.
 */
export const requiresNodeWrite = {
  from: 'agents',
  requires: { resource: 'node', access: 'write', name: body => text(fieldsOf(body).node) },
  filtersBy: 'nothing',
} as const satisfies RpcRequirements
