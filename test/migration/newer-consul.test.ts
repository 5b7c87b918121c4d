import t from 'tap'
import { master, serveAcl } from '../http/acl/served.js'
import { serve } from '../http/support/serve.js'
import { commandLine } from '../support/command-line.js'
import { jwtConfig } from '../acl/store/requests.js'
import { lead, startFakeConsul, waitFor } from './two-clusters.js'

void t.test('an import omits the fields that Consul added in 1.22 and 2.1, and reads keys with odd names', async t => {
  const served = await serveAcl(t)
  const muster = await serveAcl(t)
  const consul = await startFakeConsul(t, served)
  const token = await served.ok('PUT', '/v1/acl/token', { Description: 'named' })
  const method = await served.ok('PUT', '/v1/acl/auth-method', { Name: 'ci', Type: 'jwt', Config: jwtConfig })
  const node = { Node: 'ext', Address: '192.0.2.1' }
  await served.ok('PUT', '/v1/catalog/register', node)
  for (const key of ['a%2520b', 'c%2520d/e', 'z']) await served.ok('PUT', `/v1/kv/${key}`, 'x')
  const responses: Readonly<Record<string, object>> = {
    [`/v1/acl/token/${token.AccessorID}`]: { ...token, Name: 'deploy' },
    '/v1/acl/auth-method/ci': { ...method, TokenNameFormat: 'x' },
    '/v1/catalog/node/ext': { Node: node, Services: { llm: { ID: 'llm', Service: 'llm', AI: { Role: 'agent' } } } },
  }
  consul.reject = path => {
    if (path.includes('%2520')) return [500, 'invalid key name']
    return path in responses ? [200, JSON.stringify(responses[path])] : undefined
  }
  const args = ['import', `-from=${consul.address}`, `-token=${master}`, '-allow-unprotected']
  const { code, err } = await commandLine(args, { port: muster.port })
  t.equal(code, 0, err)
  for (const field of ['Name', 'TokenNameFormat', 'AI']) t.match(err, `1 ${field} field`)
  const { catalog } = muster
  t.ok(
    catalog.tokens.get(token.AccessorID ?? '') && catalog.authMethods.get('ci') && catalog.services.get('ext', 'llm'),
  )
  t.strictSame([...catalog.kv.keysBelow('')], ['a%20b', 'c%20d/e', 'z'])
})

void t.test('a service that muster rejects does not hold up the mirror of other services', async t => {
  const consul = await startFakeConsul(t)
  const muster = await serve(t)
  const Ports = [
    { Name: 'http', Port: 80, Default: true },
    { Name: 'HTTP', Port: 81 },
  ]
  const listing = [
    {
      Node: 'a',
      Address: '192.0.2.1',
      Services: [
        { ID: 'odd', Service: 'odd', Ports },
        { ID: 'web', Service: 'web' },
      ],
    },
    { Node: 'b', Address: '192.0.2.2', Services: [{ ID: 'web', Service: 'web' }] },
  ]
  consul.reject = path => (path.startsWith('/v1/internal/ui/nodes') ? [200, JSON.stringify(listing)] : undefined)
  const { reports, log } = await lead(t, consul, muster, { export: false })
  await waitFor(muster, 'a,b')
  t.ok(await reports(/^mirror-failing: the mirror skips 1 registration/))
  t.match(JSON.stringify(log), /odd on a: .*two ports are named/)
})
