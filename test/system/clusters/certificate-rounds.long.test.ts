import path from 'node:path'
import t from 'tap'
import { testCa, writePem } from '../../support/test-ca.js'
import { newCluster } from '../../support/cluster.js'
import { testKeys } from '../../support/identity.js'
import { until } from '../../support/until.js'

t.test('a cluster with an encryption key switches to TLS certificates in three rolling restarts', async t => {
  const issuer = testCa()
  const cluster = newCluster(t)
  const server = await cluster.add({ name: 's1', role: 'server', expect: 1 })
  const client = await cluster.add({ name: 'c1', role: 'client', flags: [`-retry-join=${server.address}`] })
  const names = new Map([
    [server, 'server.dc1.consul'],
    [client, 'client.dc1.consul'],
  ])
  const files = { encrypt: testKeys.one, encrypt_verify_incoming: false }
  const calls = { ...files, verify_outgoing: true, verify_server_hostname: true }
  const rounds = [
    { encrypt: testKeys.one },
    files,
    calls,
    { ...calls, encrypt_verify_incoming: true, verify_incoming: true },
  ]
  for (const [round, settings] of rounds.entries())
    for (const [agent, name] of names) {
      await agent.stop()
      const { ca, cert, key } = writePem(path.dirname(agent.conf), { ca: issuer.ca, ...issuer.sign(name) })
      agent.write('tls.json', { ...settings, ...(round > 0 && { ca_file: ca, cert_file: cert, key_file: key }) })
      await agent.start()
      if (!client.running) continue
      const value = `${round} ${agent.name}`
      await until(`the client agent writes in round ${value}`, async () => {
        const { status } = await client.api('/v1/kv/round', { method: 'PUT', body: value })
        return status === 200
      })
    }
  t.match(server.output, /TLS-Outgoing: true, TLS-Incoming: true/)
})
