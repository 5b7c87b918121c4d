import type { Question, Reply as DnsReply } from '../../dns/support/dns-client.js'
import type { AskOptions, Reply } from '../support/ask.js'
import type { SharedAgent } from './leaks.js'
import { commonNode, tenants, type Tenant } from './tenants.js'

/** The management token of agents that tenants share. */
const manager = '5c0b6b1e-1c0d-4f4e-9a52-6a0f5a3d0001'

/** What such an agent declares: nothing is allowed that no rule allows. */
export const sharedAccess = {
  acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: manager, agent: manager } },
}

/** Makes a request of the API as the manager. @throws Error unless it was done */
export type Manage = (path: string, body: object) => Promise<Reply>

/** Asks an agent as its manager, by `get`. */
export const manageBy =
  (get: (path: string, options: AskOptions) => Promise<Reply>): Manage =>
  async (path, body) => {
    const reply = await get(path, { method: 'PUT', body, headers: { 'X-Consul-Token': manager } })
    if (reply.status !== 200) throw new Error(`PUT ${path}: ${reply.status} ${reply.body}`)
    return reply
  }

/** Gives each tenant a policy and a token over the API, and both a node to share. Returns whose secret is whose. */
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

/** Asks DNS as a tenant, by `ask`, whose token the agent is given for it before. */
export function askDnsAs(
  put: Manage,
  secretOf: (tenant: Tenant) => string,
  ask: (question: Question) => Promise<DnsReply>,
): SharedAgent['dns'][number] {
  let answeredBy: Tenant | undefined
  return async (tenant, question) => {
    if (tenant !== answeredBy) await put('/v1/agent/token/dns', { Token: secretOf(tenant) })
    answeredBy = tenant
    return ask(question)
  }
}
