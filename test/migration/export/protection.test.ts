import t from 'tap'
import { copyOfConsulNode } from '../../../src/migration/export/node-copy.js'
import { ExportProtection } from '../../../src/migration/export/protection.js'
import { startApiStub } from '../../support/api-stub.js'
import { callerAllowed } from '../../support/caller.js'

void t.test('the export withholds a service that only this cluster protects, and its checks', async t => {
  // Consul has no ACLs.
  const { port } = await startApiStub(t, { 'POST /v1/internal/acl/authorize': { status: 401 } })
  const names = ['db', 'web']
  const wanted = copyOfConsulNode({
    Node: 'a',
    Services: names.map(name => ({ ID: name, Service: name })),
    Checks: names.map(name => ({ CheckID: name, ServiceID: name, ServiceName: name })),
  })
  const { copies } = await new ExportProtection().filter(
    [{ wanted, existing: undefined }],
    {
      consul: { address: `http://127.0.0.1:${port}`, token: 'secret', caCert: '' },
      anyone: [callerAllowed('node:read:a', 'service:read:web').authorizer],
      now: 0,
    },
    new AbortController().signal,
  )
  t.strictSame(
    copies.map(({ wanted: { services, checks } }) => [services.map(one => one.ID), checks.map(one => one.CheckID)]),
    [[['web'], ['web']]],
  )
})
