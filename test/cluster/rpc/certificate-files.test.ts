import t, { type Test } from 'tap'
import { systemClock } from '../../../src/lib/async/clock.js'
import { tlsVersions } from '../../../src/lib/net/certificates/tls-settings.js'
import { createRpcClient, isUnreachable, type RpcServer } from '../../../src/cluster/rpc/index.js'
import {
  CertificateFileIdentity,
  CertificateReloader,
  type AgentIdentity,
  type Trusted,
} from '../../../src/lib/tls/index.js'
import { testCa, writePem, type TestCa } from '../../support/test-ca.js'
import { testIdentity, testKeys } from '../../support/identity.js'
import { noRequirements } from '../../support/rpc-without-acls.js'
import { RecordingLog } from '../../support/recording-log.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const clusterCa = testCa()
const stranger = testCa('Other CA')

interface Given {
  /** The name in the certificate. If omitted, the agent has no certificate. */
  readonly name?: string
  readonly from?: TestCa
  readonly days?: number
  readonly trusts?: TestCa | undefined
  /** The `encrypt` key. */
  readonly key?: string
  readonly kind?: 'server' | 'client'
  readonly incoming?: boolean
  readonly outgoing?: boolean
  readonly hostname?: boolean
  readonly auto?: { readonly tls?: boolean; readonly allowTls?: boolean }
}

/** Builds an agent's identity from its settings and certificate files. */
function agent(t: Test, given: Given = {}): CertificateFileIdentity & { readonly folder: string } {
  const {
    name,
    from = clusterCa,
    days,
    key,
    kind = 'server',
    incoming = true,
    outgoing = true,
    hostname = true,
  } = given
  const trusts = 'trusts' in given ? given.trusts : clusterCa
  const folder = temporaryDirectory(t)
  const pair = name === undefined ? undefined : from.sign(name, days)
  const files: Partial<Record<string, string>> = writePem<string>(folder, { ...(trusts && { ca: trusts.ca }), ...pair })
  const identity = new CertificateFileIdentity({
    files: new CertificateReloader({
      caFile: files.ca ?? '',
      caPath: '',
      certFile: files.cert ?? '',
      keyFile: files.key ?? '',
      tlsMinVersion: tlsVersions.tls12,
      tlsCipherSuites: [],
    }),
    byKey: key === undefined ? undefined : testIdentity({ keys: [key], kind }),
    rules: { verifyIncoming: incoming, verifyOutgoing: outgoing, verifyServerHostname: hostname },
    autoEncrypt: { tls: false, allowTls: false, ...given.auto },
    datacenter: 'dc1',
    domain: 'consul',
  })
  return Object.assign(identity, { folder })
}

const server = { name: 'server.dc1.consul' }

async function listen(t: Test, identity: AgentIdentity) {
  const log = new RecordingLog()
  const port = { bind: '127.0.0.1', port: 0, allowed: [] }
  const rpc: RpcServer = testRpcServer({ lan: port, wan: port, log, secured: { identity, handshakeMs: 5000 } })
  rpc.handle('test/who', { ...noRequirements, wan: true }, (_body, { isClient }) =>
    Promise.resolve(isClient ? 'client' : 'server'),
  )
  rpc.serveApi((_request, response) => response.end('served'))
  await rpc.start()
  t.teardown(() => rpc.close())
  return { log, lan: `127.0.0.1:${rpc.ports.lan}`, wan: `127.0.0.1:${rpc.ports.wan}` }
}

/** Returns whether the called agent sees the caller as a server or a client, or why there was no response. */
async function callAs(
  identity: AgentIdentity | undefined,
  address: string,
  trusted: Trusted = 'servers',
): Promise<unknown> {
  const client = createRpcClient({
    clock: systemClock,
    ...(identity?.verifyOutgoing === true && { secured: { identity, trusted } }),
  })
  try {
    return await client.call(address, 'test/who', {})
  } catch (error) {
    if (isUnreachable(error)) return error.message.replace(/^cannot reach [^ ]+ |^[^ ]+ did not answer: /, '')
    throw error
  } finally {
    client.close()
  }
}

void t.test('a peer counts as a server only if its certificate is for server.<datacenter>.consul', async t => {
  const { lan, wan, log } = await listen(t, agent(t, server))
  t.equal(await callAs(agent(t, server), lan), 'server')
  t.equal(await callAs(agent(t, { name: 'client.dc1.consul' }), lan), 'client')
  t.equal(await callAs(agent(t, { name: 'server.dc2.consul' }), lan), 'client', 'a server of another datacenter')
  t.equal(await callAs(agent(t, { name: 'server.dc2.consul' }), wan, 'remote-servers'), 'server')
  t.match(await callAs(agent(t, { name: 'server.dc1.elsewhere' }), wan, 'remote-servers'), /closed the connection/)
  await until('the rejection is logged', () =>
    log.lines.some(({ fields }) => /is not for server.<datacenter>.consul/.test(String(fields.reason))),
  )
  t.equal(await callAs(agent(t, { name: 'any', hostname: false }), lan), 'client', "the called agent's settings apply")
})

void t.test(
  'with hostname verification, an RPC meant for a server is sent only to a peer with a server certificate',
  async t => {
    const { lan } = await listen(t, agent(t, { name: 'client.dc1.consul' }))
    t.match(await callAs(agent(t, server), lan), /its certificate is not for server.dc1.consul/)
    t.equal(await callAs(agent(t, server), lan, 'agents'), 'server')
    t.equal(await callAs(agent(t, { ...server, hostname: false }), lan), 'server')
  },
)

void t.test('an RPC peer without a valid TLS certificate is rejected, and the reason is logged', async t => {
  const { lan, log } = await listen(t, agent(t, server))
  const cases: readonly (readonly [AgentIdentity | undefined, RegExp])[] = [
    [agent(t), /it presented no certificate/],
    [agent(t, { ...server, from: stranger }), /signed by CN=Other CA, is not trusted/],
    [agent(t, { ...server, days: 0.5 }), /its certificate expired at /],
    [testIdentity(), /by an encryption key alone/],
    [undefined, /it does not encrypt/],
  ]
  for (const [identity, logged] of cases) {
    t.match(await callAs(identity, lan, 'agents'), /./)
    await until(String(logged), () => log.lines.some(({ fields }) => logged.test(String(fields.reason))))
  }
  t.match(await callAs(agent(t, { ...server, trusts: stranger }), lan), /signed by CN=Test CA, is not trusted/)
})

void t.test('an agent presents its renewed TLS certificate on the next RPC connection', async t => {
  const called = agent(t, { name: 'client.dc1.consul' })
  const { lan } = await listen(t, called)
  const caller = agent(t, server)
  t.match(await callAs(caller, lan), /is not for server.dc1.consul/)
  writePem(called.folder, clusterCa.sign(server.name))
  t.equal(await callAs(caller, lan), 'server')
})

void t.test(
  'a client agent without certificate files authenticates with its encryption key if the server allows it',
  async t => {
    const one = testKeys.one
    const other = testKeys.other
    const client = agent(t, { key: one, kind: 'client', incoming: false, auto: { tls: true } })
    t.equal(
      await callAs(client, (await listen(t, agent(t, { ...server, key: one, auto: { allowTls: true } }))).lan),
      'client',
    )
    t.equal(await callAs(client, (await listen(t, agent(t, { ...server, key: one, incoming: false }))).lan), 'client')
    const strict = await listen(t, agent(t, { ...server, key: one }))
    t.match(await callAs(client, strict.lan), /./)
    await until('the rejection is logged', () =>
      strict.log.lines.some(({ fields }) => String(fields.reason).includes('by an encryption key alone')),
    )
    const another = await listen(t, agent(t, { ...server, key: other, auto: { allowTls: true } }))
    t.match(await callAs(client, another.lan), /./)
    await until('the rejection is logged', () =>
      another.log.lines.some(({ fields }) => String(fields.reason).includes('another encryption key')),
    )
    const whole = agent(t, { key: one, kind: 'server', incoming: false })
    const lenient = await listen(t, agent(t, { ...server, key: one, auto: { allowTls: true } }))
    t.equal(await callAs(whole, lenient.lan), 'client', 'a key alone cannot authenticate a server here')
    const posing = await listen(t, whole)
    t.match(await callAs(agent(t, { ...server, key: one }), posing.lan), /by an encryption key alone/)
    t.equal(await callAs(agent(t, { ...server, key: one }), posing.lan, 'agents'), 'server')
  },
)

void t.test('with auto_encrypt, an agent without a certificate is still denied ordinary RPCs', async t => {
  const { lan, wan, log } = await listen(t, agent(t, { ...server, key: testKeys.one, auto: { allowTls: true } }))
  await t.rejects(callAs(agent(t), lan), { code: 'PEER_NO_CERTIFICATE' })
  t.match(log.lines.at(-1), { level: 'warn', fields: { reason: 'it presented no certificate' } })
  t.match(await callAs(agent(t), wan, 'remote-servers'), /./, 'the WAN port requires a certificate')
})

void t.test('a cluster can migrate its RPCs to TLS certificate files one agent at a time', async t => {
  const steps = { incoming: false, outgoing: false, hostname: false }
  for (const key of [undefined, testKeys.one]) {
    const with_ = key === undefined ? {} : { key }
    const before = key === undefined ? undefined : testIdentity()
    const prepared = await listen(t, agent(t, { ...server, ...with_, ...steps }))
    const changed = await listen(t, agent(t, { ...server, ...with_, ...steps, outgoing: true }))
    for (const { lan } of [prepared, changed]) {
      t.equal(await callAs(before, lan), 'server')
      t.equal(await callAs(agent(t, { ...server, ...with_, ...steps, outgoing: true }), lan), 'server')
    }
  }
  const bare = await listen(t, agent(t, { ...steps, trusts: undefined }))
  t.match(await callAs(agent(t, server), bare.lan), /it may have no certificate/)
})

void t.test('with auto_encrypt, an agent without a certificate cannot forward API requests', async t => {
  const { lan } = await listen(t, agent(t, { ...server, key: testKeys.one, auto: { allowTls: true } }))
  const client = createRpcClient({ clock: systemClock, secured: { identity: agent(t), trusted: 'servers' } })
  t.teardown(() => {
    client.close()
  })
  const { body } = await client.request(lan, { method: 'GET', target: '/v1/kv/a' }, new AbortController().signal)
  t.match(body, /presented no certificate/)
})
