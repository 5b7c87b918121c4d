import t from 'tap'
import { queryDns as askDns } from '../../dns/support/dns-client.js'
import { admitTenants, queryDnsAs, manageBy, sharedAccess } from '../../http/access/admit-tenants.js'
import { leakSeconds, checkForLeaks } from '../../http/access/leaks.js'
import { sendRequest, type TestRequestOptions } from '../../http/support/send-request.js'
import { newCluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'

void t.test(`no data leaks between ACL tokens through a client agent (${leakSeconds} s)`, async t => {
  const cluster = newCluster(t)
  const conf = { 'acl.json': sharedAccess }
  const server = await (await cluster.add({ name: 's1', role: 'server', expect: 1, conf })).start()
  await cluster.leader()
  const flags = [`-retry-join=${server.address}`]
  const client = await (await cluster.add({ name: 'n1', role: 'client', conf, flags })).start()
  const host = client.address
  const get = (path: string, options: TestRequestOptions) => sendRequest(8500, path, { ...options, host })
  await until('the client agent has a server', async () => {
    const { body } = await get('/v1/status/leader', {})
    return body.startsWith(`"${server.address}`)
  })
  const put = manageBy(get)
  const secretOf = await admitTenants(put)
  await checkForLeaks(t, {
    get,
    secretOf,
    ofOthers: ['/v1/agent/members'],
    dns: [queryDnsAs(put, secretOf, question => askDns(8600, { ...question, host }))],
  })
})
