import { connect } from 'node:tls'
import t, { type Test } from 'tap'
import { testCa } from '../../support/test-ca.js'
import { startCapture } from '../../support/capture.js'
import { startCluster, type Cluster } from '../../support/cluster.js'
import { testKeys } from '../../support/identity.js'
import { startNetwork, type Host } from '../../support/net.js'
import { until } from '../../support/until.js'
import { Ledger, followers } from './ledger.js'

/** Values that agents exchange and that an eavesdropper must not see. */
const secrets = {
  service: 'capture-payroll',
  key: 'capture/door-code',
  value: 'capture-4711',
  token: '5ec2e700-0000-4000-8000-000000004711',
  node: 'capture-s1',
} as const

interface CapturedTraffic {
  readonly cluster: Cluster
  /** Hosts on which no agent runs yet. */
  readonly free: readonly Host[]
  /** The secrets that appear in the capture. */
  readonly secrets: readonly string[]
  /** The number of streams that do not start with TLS. */
  readonly plaintextStreams: number
}

/** Captures the traffic while agents join, write, lose their leader (with several servers) and answer DNS queries. */
async function captureTraffic(
  t: Test,
  servers: number,
  conf: Readonly<Record<string, unknown>>,
): Promise<CapturedTraffic> {
  const network = await startNetwork(t, servers + 3)
  const capture = await startCapture(t, network)
  const cluster = await startCluster(t, { servers, clients: 1, hosts: network.hosts, conf, prefix: 'capture-' })
  const [client] = cluster.clients
  if (client === undefined) throw new Error('no client')
  client.write('payroll.json', { service: { name: secrets.service, port: 80 } })
  const headers = { 'X-Consul-Token': secrets.token }
  const written = await client.api(`/v1/kv/${secrets.key}`, { method: 'PUT', headers, body: secrets.value })
  t.equal(written.status, 200)
  const waitForDns = (): Promise<unknown> =>
    until('every agent answers DNS', async () =>
      (
        await Promise.all(
          cluster.agents.filter(({ running }) => running).map(one => one.dig(`${secrets.service}.service.consul`)),
        )
      ).every(({ answer }) => answer.length === 1),
    )
  await waitForDns()
  if (servers > 1) {
    const leader = await cluster.leader()
    await leader.crash()
    const ledger = new Ledger()
    await ledger.write(client)
    await waitForDns()
    await leader.start()
    await ledger.verify(t, followers(cluster, leader))
  }
  const streams = await capture.stop()
  return {
    cluster,
    free: network.hosts.slice(cluster.agents.length),
    secrets: Object.values(secrets).filter(secret => streams.some(bytes => bytes.includes(secret))),
    plaintextStreams: streams.filter(bytes => bytes.length > 0 && !startsWithTls(bytes)).length,
  }
}

/** Whether the first bytes are a TLS handshake or alert record. */
const startsWithTls = (bytes: Buffer): boolean => (bytes[0] === 0x16 || bytes[0] === 0x15) && bytes[1] === 0x03

/** Connects with a certificate from an unknown CA, and resolves when the connection closes. */
const callAsStranger = (host: string, port: number): Promise<void> =>
  new Promise(resolve => {
    const socket = connect({ host, port, ...testCa('Strange CA').sign('server'), rejectUnauthorized: false })
    socket.on('error', () => undefined)
    socket.once('close', () => {
      resolve()
    })
    socket.resume()
  })

t.test('with an encryption key, captured traffic has no secrets and agents without the key cannot join', async t => {
  const { cluster, free, secrets, plaintextStreams } = await captureTraffic(t, 3, {
    'encrypt.json': { encrypt: testKeys.one },
  })
  t.strictSame(secrets, [])
  t.equal(plaintextStreams, 0, 'all streams start with TLS, including Raft')

  const [server] = cluster.servers
  if (server === undefined) throw new Error('no server')
  const strangers = { none: {}, other: { encrypt: testKeys.other } }
  for (const [at, [name, settings]] of Object.entries(strangers).entries()) {
    const flags = [`-retry-join=${server.address}`, '-retry-interval=1s']
    const conf = { 'encrypt.json': settings }
    await (await cluster.add({ name, role: 'server', host: free[at], flags, conf })).start()
  }
  await callAsStranger(server.address, 8301)
  await callAsStranger(server.address, 8300)
  for (const reason of [
    /it does not encrypt/,
    /it has another encryption key \(09633f1e/,
    /its certificate has an unknown issuer: CN=Strange CA/,
    /rejected connection.*certificate signed by unknown authority/,
  ])
    await until(`the server logs the rejection: ${reason}`, () => reason.test(server.output))
  t.equal((await server.get<unknown[]>('/v1/agent/members')).length, 4)
  t.equal((await server.get<unknown[]>('/v1/status/peers')).length, 3)
})

t.test('without an encryption key, captured traffic contains the secrets in plaintext', async t => {
  const captured = await captureTraffic(t, 1, {})
  t.strictSame(captured.secrets, Object.values(secrets))
  t.ok(captured.plaintextStreams > 0)
})
