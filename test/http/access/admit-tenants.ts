import type { Question, Reply as DnsReply } from '../../dns/support/dns-client.js'
import type { TestRequestOptions, Reply } from '../support/send-request.js'
import type { SharedAgent } from './leaks.js'
import { commonNode, tenants, type Tenant } from './tenants.js'

/** The management token of agents that tenants share. */
const manager = '5c0b6b1e-1c0d-4f4e-9a52-6a0f5a3d0001'

/** The configuration of a shared agent: ACLs with default deny. */
export const sharedAccess = {
  acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: manager, agent: manager } },
}

/** Sends a PUT with the management token. @throws Error unless the status is 200 */
export type Manage = (path: string, body: object) => Promise<Reply>

/** Returns a {@link Manage} that sends its requests through `get`. */
export const manageBy =
  (get: (path: string, options: TestRequestOptions) => Promise<Reply>): Manage =>
  async (path, body) => {
    const reply = await get(path, { method: 'PUT', body, headers: { 'X-Consul-Token': manager } })
    if (reply.status !== 200) throw new Error(`PUT ${path}: ${reply.status} ${reply.body}`)
    return reply
  }

/** Creates a policy and a token for each tenant, and a shared node. Returns a lookup of their secrets. */
export async function admitTenants(put: Manage): Promise<(tenant: Tenant) => string> {
  await put('/v1/catalog/register', { Node: commonNode, Address: '192.0.2.9' })
  const secrets = new Map<Tenant, string>()
  for (const tenant of tenants) {
    await put('/v1/acl/policy', { Name: tenant.word, Rules: tenant.rules })
    const made = await put('/v1/acl/token', { Policies: [{ Name: tenant.word }] })
    secrets.set(tenant, (made.json() as { readonly SecretID: string }).SecretID)
  }
  return tenant => secrets.get(tenant) ?? ''
}

/** Queries DNS as a tenant, after setting the agent's DNS token to the tenant's. */
export function queryDnsAs(
  put: Manage,
  secretOf: (tenant: Tenant) => string,
  query: (dnsQuery: Question) => Promise<DnsReply>,
): SharedAgent['dns'][number] {
  let currentTenant: Tenant | undefined
  return async (tenant, dnsQuery) => {
    if (tenant !== currentTenant) await put('/v1/agent/token/dns', { Token: secretOf(tenant) })
    currentTenant = tenant
    return query(dnsQuery)
  }
}
