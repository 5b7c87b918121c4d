import t from 'tap'
import { TokenPermissions } from '../../../src/acl/store/index.js'
import { failoverTokens } from '../../../src/app/acl/failover-tokens.js'
import { addPolicy, addToken, byName, now } from '../../acl/store/requests.js'
import { openCatalog } from '../../catalog/samples.js'

void t.test(
  "a failover skips local tokens, and uses the server's DNS token only if that can find instances",
  async t => {
    const { catalog } = await openCatalog(t)
    await addPolicy(catalog, 'dns', 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }')
    const add = async (local: boolean, policies = [byName('dns')]) =>
      (await addToken(catalog, { local, policies })).secret
    const local = await add(true)
    const global = await add(false)
    const dns = await add(false)
    const permissions = new TokenPermissions({
      state: catalog,
      datacenter: 'dc1',
      defaultPolicy: 'deny',
      now: () => now,
    })
    const tokens = (machine: string, server: string) =>
      failoverTokens(catalog, { ofSync: secret => permissions.of(secret) }, { machine, server })
    t.strictSame([tokens(local, dns), tokens(global, dns), tokens(dns, dns)], [[dns], [global, dns], [dns]])
    for (const unusable of [await add(true), await add(false, []), 'deleted'])
      t.strictSame([tokens(local, unusable), tokens(global, unusable)], [[local], [global]])
  },
)
