import t from 'tap'
import { register } from '../../../src/catalog/index.js'
import { addPolicy, addToken, byName } from '../../acl/store/requests.js'
import { queryDns as askDns } from '../../dns/support/dns-client.js'
import { serve } from '../support/serve.js'
import { startDnsOf } from './dns-of.js'
import { leakSeconds, checkForLeaks, type SharedAgent } from './leaks.js'
import { commonNode, tenants, type Tenant } from './tenants.js'

void t.test(
  `two ACL tokens with disjoint rules never see each other's data over HTTP or DNS (${leakSeconds} s)`,
  async t => {
    const served = await serve(t, {}, { acl: true })
    const { catalog, membership } = served
    membership.list = tenants.flatMap(({ word }) => membership.list.map(one => ({ ...one, name: `${word}node-1` })))
    await catalog.execute(register({ node: commonNode, address: '192.0.2.9' }))
    const secrets = new Map<Tenant, string>()
    for (const tenant of tenants) {
      await addPolicy(catalog, tenant.word, tenant.rules)
      secrets.set(tenant, (await addToken(catalog, { policies: [byName(tenant.word)] })).secret)
    }
    const secretOf = (tenant: Tenant): string => secrets.get(tenant) ?? ''
    const startDns = async (): Promise<SharedAgent['dns'][number]> => {
      let sender = tenants[0]
      const port = await startDnsOf(t, catalog, () => secretOf(sender))
      return (tenant, dnsQuery) => {
        sender = tenant
        return askDns(port, dnsQuery)
      }
    }
    await checkForLeaks(t, { get: served.get, secretOf, dns: [await startDns(), await startDns()] })
  },
)
