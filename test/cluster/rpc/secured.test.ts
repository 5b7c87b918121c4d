import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import net, { type AddressInfo } from 'node:net'
import tls from 'node:tls'
import type { Test } from 'tap'
import t from 'tap'
import { shortestTimings } from '../../../src/cluster/timings.js'
import { systemClock, type Clock } from '../../../src/lib/async/clock.js'
import { deferred } from '../../../src/lib/async/deferred.js'
import {
  createRpcClient,
  isUnreachable,
  wasNotSent,
  type RpcClient,
  type RpcServer,
} from '../../../src/cluster/rpc/index.js'
import {
  createCertificate,
  readEncryptionKey,
  readIssuer,
  type ClusterIdentity,
  type Keyring,
  type Trusted,
} from '../../../src/lib/tls/index.js'
import { connect } from '../../../src/cluster/rpc/connect.js'
import { removedKeyGraceMs } from '../../../src/cluster/rpc/peer-acceptor.js'
import { errorCode, MusterError } from '../../../src/lib/errors.js'
import { testCa } from '../../support/test-ca.js'
import { FakeClock } from '../../support/fake-clock.js'
import { testIdentity, testKeys } from '../../support/identity.js'
import { noRequirements } from '../../support/rpc-without-acls.js'
import { RecordingLog } from '../../support/recording-log.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { until } from '../../support/until.js'
import { failure } from './failure.js'

const loopback = { bind: '127.0.0.1', port: 0, allowed: [] }
const joinKey = readEncryptionKey(testKeys.one).joinKey

async function open(t: Test, identity: ClusterIdentity | undefined, handshakeMs = 5000, clock = systemClock) {
  const log = new RecordingLog()
  const server: RpcServer = testRpcServer({
    lan: loopback,
    wan: loopback,
    clock,
    log,
    ...(identity !== undefined && { secured: { identity, handshakeMs } }),
  })
  server.handle('test/echo', { ...noRequirements, wan: true }, body => Promise.resolve(body))
  server.handle('test/secret', { ...noRequirements, from: 'servers' }, () => Promise.resolve('secret'))
  server.handle('test/who', noRequirements, (_body, { isClient, isServer }) =>
    Promise.resolve({ isClient, isServer: isServer() }),
  )
  await server.start()
  t.teardown(() => server.close())
  return { log, server, lan: `127.0.0.1:${server.ports.lan}`, wan: `127.0.0.1:${server.ports.wan}` }
}

function calls(t: Test, identity?: ClusterIdentity, trusted: Trusted = 'servers', clock = systemClock): RpcClient {
  const client = createRpcClient({
    clock,
    ...(identity !== undefined && { secured: { identity, trusted } }),
  })
  t.teardown(() => {
    client.close()
  })
  return client
}

void t.test('agents with the same encryption key can call each other, and servers recognize client agents', async t => {
  const { lan, wan } = await open(t, testIdentity())
  const server = calls(t, testIdentity())
  t.strictSame(await server.call(lan, 'test/echo', { a: 'ä' }), { a: 'ä' })
  t.equal(await server.call(lan, 'test/secret', {}), 'secret')
  t.equal(await server.call(wan, 'test/echo', 1), 1)
  t.strictSame(await server.call(lan, 'test/who', {}), { isClient: false, isServer: true })

  for (const key of [testKeys.one, joinKey]) {
    const client = calls(t, testIdentity({ keys: [key], kind: 'client' }))
    t.equal(await client.call(lan, 'test/echo', 'x'), 'x')
    t.strictSame(await client.call(lan, 'test/who', {}), { isClient: true, isServer: false })
    t.match(await failure(client.call(lan, 'test/secret', {})), { code: 'CLUSTER_SERVERS_ONLY', status: 403 })
    t.ok(isUnreachable(await failure(client.call(wan, 'test/echo', 1))), 'the WAN port accepts only servers')
  }
})

void t.test('a client agent that poses as a server receives no RPC that is meant for a server', async t => {
  const { lan } = await open(t, testIdentity({ keys: [joinKey], kind: 'client' }))
  const identity = testIdentity({ keys: [joinKey], kind: 'client' })
  const rejection = await failure(calls(t, identity).call(lan, 'test/echo', 'a token'))
  t.match(rejection, { message: /it is a client agent, but only servers are accepted here/ })
  t.ok(wasNotSent(rejection))
  t.equal(await calls(t, identity, 'agents').call(lan, 'test/echo', 'a ping'), 'a ping')
})

void t.test(
  'a certificate signed with the join key, which client agents hold, is never accepted as a server certificate',
  async t => {
    const { members } = readEncryptionKey(joinKey)
    const { privateKey } = generateKeyPairSync('ed25519')
    const now = Date.now()
    const common = { key: privateKey, serial: Buffer.from([7]), notBefore: now - 3_600_000, notAfter: now + 3_600_000 }
    const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
    // An intermediate CA, signed by the member CA, that has the name of the server CA.
    const between = createCertificate({
      ...common,
      kind: 'ca',
      commonName: 'muster servers 75a3283d',
      issuer: members.issuer,
    })
    const issuer = readIssuer(between, key)
    const cert = createCertificate({ ...common, kind: 'end', commonName: 's1', purposes: ['server', 'client'], issuer })
    const { lan, wan, log } = await open(t, testIdentity())
    for (const address of [lan, wan]) {
      const port = Number(address.split(':')[1])
      const socket = tls.connect({ port, host: '127.0.0.1', cert: cert + between, key, rejectUnauthorized: false })
      socket.on('error', () => undefined).resume()
      await once(socket, 'close')
    }
    t.match(log.messages('warn'), ['rejected agent connection'])

    const poser = tls.createServer({ cert: cert + between, key }, socket => socket.on('error', () => undefined))
    poser.listen(0, '127.0.0.1')
    await once(poser, 'listening')
    t.teardown(() => poser.close())
    const { port } = poser.address() as AddressInfo
    for (const trusted of ['servers', 'agents'] as const) {
      const rejection = await failure(
        calls(t, testIdentity(), trusted).call(`127.0.0.1:${port}`, 'test/echo', 'a token'),
      )
      t.match(rejection.message, /its certificate cannot be verified/)
      t.ok(wasNotSent(rejection))
    }
  },
)

void t.test('an agent with a wrong or missing encryption key, or a skewed clock, is rejected and logged', async t => {
  const { lan, log } = await open(t, testIdentity())
  const cases: readonly (readonly [string, ClusterIdentity | undefined, RegExp | undefined, RegExp])[] = [
    [
      'another key',
      testIdentity({ keys: [testKeys.other] }),
      /it has another encryption key \(75a3283d, this agent has 09633f1e\)/,
      /it has another encryption key \(09633f1e, this agent has 75a3283d\)/,
    ],
    ['an expired certificate', testIdentity({ hours: -100 }), undefined, /its certificate expired at /],
    ['a clock that is ahead', testIdentity({ hours: 48 }), undefined, /its certificate is not valid before /],
    ['no key', undefined, undefined, /it does not encrypt/],
  ]
  for (const [name, identity, callerMessage, logged] of cases) {
    const error = await failure(calls(t, identity).call(lan, 'test/echo', 1))
    t.ok(isUnreachable(error), name)
    if (callerMessage !== undefined) t.match(error.message, callerMessage, name)
    await until(`${name} is logged`, () => log.lines.some(({ fields }) => logged.test(String(fields.reason))))
  }
})

void t.test('the cluster port closes plaintext, silent and untrusted connections without flooding the log', async t => {
  const { lan, log, server } = await open(t, testIdentity(), 600_000)
  const impatient = await open(t, testIdentity(), 200)
  const { lan: port } = server.ports
  const ended = (bytes: string, to = port): Promise<Buffer> =>
    new Promise((resolve, reject) => {
      const received: Buffer[] = []
      const socket = net.connect(to, '127.0.0.1', () => socket.write(bytes))
      socket
        .on('data', (chunk: Buffer) => received.push(chunk))
        .on('error', error => {
          // A port that closes the connection before it has read the bytes resets it.
          if (errorCode(error) !== 'ECONNRESET') reject(error)
        })
        .on('close', () => {
          resolve(Buffer.concat(received))
        })
    })
  t.equal((await ended('GET /v1/agent/self HTTP/1.1\r\nHost: x\r\n\r\n')).length, 0, 'clear text')
  t.equal((await ended('', impatient.server.ports.lan)).length, 0, 'silence')
  t.equal((await ended('\x16\x03\x01', impatient.server.ports.lan)).length, 0, 'an unfinished handshake')
  const stranger = testCa().sign('n1')
  const socket = tls.connect({ port, host: '127.0.0.1', ...stranger, rejectUnauthorized: false })
  socket.on('error', () => undefined)
  await once(socket, 'close')
  const reasons = (): readonly string[] => log.lines.map(({ fields }) => String(fields.reason))
  await until('it is logged', () => reasons().includes('its certificate has an unknown issuer: CN=Test CA'))
  const before = reasons().length
  for (let i = 0; i < 20; i++) await ended('GET / HTTP/1.1\r\n\r\n')
  t.equal(reasons().length, before, 'repeated rejections are not logged')
  server.setConnectionLimit(1)
  const one = net.connect(port, '127.0.0.1')
  await once(one, 'connect')
  t.ok(
    isUnreachable(await failure(calls(t, testIdentity()).call(lan, 'test/echo', 1))),
    'an unfinished handshake counts toward the connection limit of its address',
  )
  one.destroy()
})

void t.test('the TLS handshake of an RPC connection has a longer timeout than its TCP connect', async t => {
  const busy = net.createServer().listen(0, '127.0.0.1')
  t.teardown(() => busy.close())
  await once(busy, 'listening')
  const clock = new FakeClock()
  let ended: unknown
  const { port } = busy.address() as AddressInfo
  connect(
    { secured: { identity: testIdentity(), trusted: 'agents' }, clock },
    `127.0.0.1:${port}`,
    shortestTimings,
    outcome => {
      ended = outcome
    },
  )
  const [socket] = (await once(busy, 'connection')) as [net.Socket]
  await once(socket, 'data')
  await clock.advance(19_999)
  t.equal(ended, undefined)
  await clock.advance(1)
  t.match(ended, { code: 'CLUSTER_TIMEOUT', message: 'no handshake within 20000 ms' })
})

void t.test('a cluster can migrate to encrypted RPCs one agent at a time', async t => {
  const both = await open(t, testIdentity({ verifyIncoming: false }))
  t.equal(await calls(t).call(both.lan, 'test/echo', 'clear'), 'clear')
  t.equal(await calls(t, testIdentity()).call(both.lan, 'test/echo', 'encrypted'), 'encrypted')
  const clear = await open(t, undefined)
  t.match(await failure(calls(t, testIdentity()).call(clear.lan, 'test/echo', 1)), {
    message: /it may have no encryption key/,
    hint: /encrypt_verify_outgoing/,
  })
})

void t.test('RPCs continue during a key rotation, and connections that use a removed key are closed soon', async t => {
  const [one, other] = [testKeys.one, testKeys.other].map(key => readEncryptionKey(key).id)
  if (one === undefined || other === undefined) throw new Error('no keys')
  // Handshakes retain their normal timeout.
  const clock: Clock = {
    now: () => systemClock.now(),
    monotonic: () => systemClock.monotonic(),
    after: (delay, run) => systemClock.after(delay === 10_000 ? 1000 : delay, run),
  }
  const called = testIdentity()
  const { server, lan } = await open(t, called, 5000, clock)
  const soon = deferred()
  const never = deferred()
  server.handle('test/soon', noRequirements, () => soon.promise)
  server.handle('test/never', noRequirements, () => never.promise)
  const caller = testIdentity()
  const client = calls(t, caller, 'servers', clock)
  const [busy, hanging] = ['soon', 'never'].map(name => client.call(lan, `test/${name}`, {}, { timeout: 0 }))
  const cut = failure(hanging ?? Promise.resolve())
  const both = async (...keyrings: readonly ((keyring: Keyring) => void)[]): Promise<void> => {
    for (const change of keyrings)
      for (const { keyring } of [caller, called]) {
        change(keyring)
        t.strictSame(
          await Promise.all([1, 2, 3].map(body => client.call(lan, 'test/echo', body, { timeout: 9000 }))),
          [1, 2, 3],
        )
      }
  }
  await both(
    keyring => keyring.install(testKeys.other),
    keyring => keyring.use(other),
  )
  soon.resolve()
  t.equal(await busy, undefined, 'a call in flight completes')
  await both(keyring => keyring.remove(one))
  t.ok(isUnreachable(await cut))
  t.match(await failure(calls(t, testIdentity()).call(lan, 'test/echo', 1)), { message: /another encryption key/ })
  never.resolve()
})

void t.test('closing the RPC server does not wait for pending TLS handshakes', async t => {
  const { lan, server } = await open(t, testIdentity(), 60_000)
  const socket = net.connect(Number(lan.split(':')[1]), '127.0.0.1', () => socket.write('\x16\x03\x01'))
  socket.on('error', () => undefined)
  await once(socket, 'connect')
  await calls(t, testIdentity()).call(lan, 'test/echo', 1)
  await Promise.all([once(socket, 'close'), server.close()])
})

for (const [user, calledKey, callerKey] of [
  ['both ends use', testKeys.one, testKeys.one],
  ['only the peer uses', testKeys.other, testKeys.one],
  ['only the server uses', testKeys.one, testKeys.other],
  ['neither end uses', testKeys.other, testKeys.other],
] as const) {
  const isClosed = [calledKey, callerKey].includes(testKeys.one)
  void t.test(`an RPC server ${isClosed ? 'closes' : 'retains'} a connection if ${user} a removed key`, async t => {
    const clock = new FakeClock()
    const using = (key: string) => testIdentity({ keys: [...new Set([key, testKeys.one, testKeys.other])] })
    const called = using(calledKey)
    const { server, lan } = await open(t, called, 60_000, clock)
    const started = deferred()
    const finished = deferred()
    server.handle('test/slow', noRequirements, () => {
      started.resolve()
      return finished.promise
    })
    const call = calls(t, using(callerKey)).call(lan, 'test/slow', {}, { timeout: 0 })
    const wasCut = call.then(() => false, isUnreachable)
    await started.promise
    called.keyring.use(readEncryptionKey(testKeys.other).id)
    called.keyring.remove(readEncryptionKey(testKeys.one).id)
    await clock.advance(removedKeyGraceMs)
    finished.resolve()
    t.equal(await wasCut, isClosed)
  })
}

void t.test('an RPC server consults its authorizer before the handler, unless the handler does', async t => {
  const denial = new MusterError('ACL_DENIED', 'Permission denied', { status: 403 })
  const server = testRpcServer({ authorizer: { admit: () => Promise.reject(denial), isServer: () => false } })
  const requirements = {
    server: 'server',
    permission: { resource: 'node', access: 'write', name: () => 'n1' },
    handler: { checkedByHandler: 'it reveals nothing' },
  } as const
  for (const [name, requires] of Object.entries(requirements))
    server.handle(`test/${name}`, { ...noRequirements, requires }, (_body, { isServer }) => Promise.resolve(isServer()))
  await server.start()
  t.teardown(() => server.close())
  const call = (name: string) => calls(t).call(`127.0.0.1:${server.ports.lan}`, `test/${name}`, {})
  for (const name of ['server', 'permission']) await t.rejects(call(name), { code: 'ACL_DENIED' }, name)
  t.equal(await call('handler'), false, 'the authorizer decides whether the caller is a server')
})
