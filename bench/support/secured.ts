import { randomUUID } from 'node:crypto'
import { createRpcClient, type RpcClient } from '../../src/cluster/rpc/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import type { ClusterAgent } from '../../test/support/cluster-agent.js'
import { testIdentity, testKeys } from '../../test/support/identity.js'

export const rootToken = '11111111-0000-4000-8000-000000000001'

/** Returns the settings of an agent with encryption and ACLs. */
export const securedWith = (tokens: Readonly<Record<string, string>>): object => ({
  encrypt: testKeys.one,
  acl: { enabled: true, default_policy: 'deny', tokens },
})

/** For the agents that a benchmark operates: a request without a token may do anything. */
export const securedSettings = securedWith({ initial_management: rootToken, agent: rootToken, default: rootToken })

/** Returns a client for the cluster ports of such servers. */
export const securedRpcClient = (): RpcClient =>
  createRpcClient({ clock: systemClock, secured: { identity: testIdentity({ kind: 'client' }), trusted: 'servers' } })

/** The rules of an application: it finds and registers services, and uses keys. */
const applicationRules =
  'node_prefix "" { policy = "read" } service_prefix "" { policy = "write" } key_prefix "" { policy = "write" }'

/** Creates a token for an application, and returns it. */
export async function createApplicationToken(agent: ClusterAgent): Promise<{ SecretID: string; AccessorID: string }> {
  const Name = `application-${randomUUID()}`
  await agent.put('/v1/acl/policy', { Name, Rules: applicationRules })
  return JSON.parse(await agent.put('/v1/acl/token', { Policies: [{ Name }] })) as {
    SecretID: string
    AccessorID: string
  }
}
