import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import tls from 'node:tls'
import type { Test } from 'tap'
import t from 'tap'
import { maxWaitingEnrollments, unknownTokenLimit } from '../../../src/cluster/enrollment/handler.js'
import { enrollmentRequest } from '../../../src/cluster/enrollment/messages.js'
import { enrollmentHandler, requestEnrollment } from '../../../src/cluster/index.js'
import { enrollmentProtocol } from '../../../src/cluster/rpc/enrollment-channel.js'
import type { EnrollmentHandler } from '../../../src/cluster/rpc/types.js'
import { readMessage } from '../../../src/cluster/rpc/message-fields.js'
import { systemClock, type Clock } from '../../../src/lib/async/clock.js'
import { errorCode } from '../../../src/lib/errors.js'
import { readEncryptionKey, type ClusterIdentity } from '../../../src/lib/tls/index.js'
import { joinSecretHash, newJoinSecret } from '../../../src/model/acl/join-string.js'
import { addJoinToken, newMachine } from '../../acl/store/enrollments.js'
import { openCatalog } from '../../catalog/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import fc from '../../support/fast-check.js'
import { testIdentity, testKeys } from '../../support/identity.js'
import { propertyRuns } from '../../support/property-runs.js'
import { RecordingLog } from '../../support/recording-log.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { until } from '../../support/until.js'
import { failure } from '../rpc/failure.js'

const key = readEncryptionKey(testKeys.one)
const ca = key.servers.publicKey
const settings = {
  datacenter: 'dc1',
  primaryDatacenter: 'dc1',
  domain: 'consul.',
  defaultPolicy: 'deny',
  downPolicy: 'extend-cache',
  enableKeyListPolicy: false,
  enableTokenReplication: false,
}

async function openHandler(t: Test, clock: Clock = systemClock) {
  const { catalog } = await openCatalog(t)
  const log = new RecordingLog()
  const handler = enrollmentHandler({ catalog, settings, key: () => key, servers: () => [], clock, log })
  const requestFor = async (node: string, server = false) => {
    const secret = newJoinSecret()
    await addJoinToken(catalog, { hash: joinSecretHash(secret), ca, server })
    return { ...newMachine(node), secret, server }
  }
  return { catalog, log, handler, requestFor }
}

async function listen(t: Test, handler: EnrollmentHandler, identity?: ClusterIdentity, clock = systemClock) {
  const loopback = { bind: '127.0.0.1', port: 0, allowed: [] }
  const secured = identity && { secured: { identity, handshakeMs: 60_000 } }
  const server = testRpcServer({ wan: loopback, clock, ...secured })
  server.handleEnrollments(handler)
  await server.start()
  t.teardown(() => server.close())
  return server.ports
}

const enrollAt = (request: Parameters<typeof requestEnrollment>[0], ...ports: readonly number[]) =>
  requestEnrollment(
    request,
    { addresses: ports.map(port => `127.0.0.1:${port}`), port: 8301, ca },
    { clock: systemClock, signal: new AbortController().signal },
  )

/** Sends bytes as a stranger, and resolves with all that the server sends until it closes the connection. */
async function send(port: number, bytes: string | Uint8Array): Promise<string> {
  const options = { host: '127.0.0.1', port, ALPNProtocols: [enrollmentProtocol], rejectUnauthorized: false }
  const socket = tls.connect(options).on('error', () => undefined)
  let response = ''
  socket.on('data', (chunk: Buffer) => (response += chunk.toString())).write(bytes)
  await new Promise(resolve => socket.once('close', resolve))
  return response
}

void t.test('a client agent gets the join key, a server the encryption key, and the log no secret', async t => {
  const { handler, requestFor, log } = await openHandler(t)
  const { lan } = await listen(t, handler, testIdentity())
  const client = await requestFor('c1')
  const server = await requestFor('s2', true)
  t.strictSame(await enrollAt(client, lan), { ...settings, key: key.joinKey, servers: [], address: '127.0.0.1' })
  t.equal((await enrollAt(server, lan)).key, testKeys.one)
  t.match(await failure(enrollAt({ ...client, server: true }, lan)), { code: 'JOIN_TOKEN_UNKNOWN' })
  t.match(await failure(enrollAt({ ...client, datacenter: 'dc2' }, lan)), { code: 'CLUSTER_WRONG_DATACENTER' })
  t.match(log.lines[0], { message: 'enrolled a machine', fields: { node: 'c1', caller: '127.0.0.1' } })
  t.strictSame(log.messages('warn'), ['rejected an enrollment', 'rejected an enrollment'])
  const logged = JSON.stringify(log.lines)
  t.notOk([client.secret, ...Object.values(client.secrets), key.joinKey].some(secret => logged.includes(secret)))
})

const impostors = [
  ['a server of another cluster', testIdentity({ keys: [testKeys.other] }), /it is in another cluster/],
  ['a client agent with the join key', testIdentity({ keys: [key.joinKey], kind: 'client' }), /it is a client agent/],
  ['a server with an expired certificate', testIdentity({ hours: -24 * 365 * 30 }), /is valid only from/],
  ['a server whose certificate is not valid yet', testIdentity({ hours: 48 }), /is valid only from/],
  ['a server without encryption', undefined, /the TLS handshake failed/],
] as const

void t.test('a machine sends nothing until the certificate proves a server of its token', async t => {
  const { handler, requestFor } = await openHandler(t)
  const request = await requestFor('c1')
  const received: unknown[] = []
  const record: EnrollmentHandler = body => Promise.resolve({ count: received.push(body) })
  for (const [title, identity, message] of impostors) {
    const { lan } = await listen(t, record, identity)
    t.match(await failure(enrollAt(request, lan)), { code: 'ENROLL_FAILED', message }, title)
  }
  const other = await listen(t, record, impostors[0][1])
  const own = await listen(t, handler, testIdentity())
  t.equal((await enrollAt(request, other.lan, own.lan)).key, key.joinKey, 'it goes on to the next address')
  t.strictSame(received, [])
})

void t.test('another TLS server yields the advice to specify a cluster port', async t => {
  const { requestFor } = await openHandler(t)
  const server = tls.createServer({ ALPNProtocols: ['http/1.1'] }).listen(0, '127.0.0.1')
  t.teardown(() => server.close())
  await once(server, 'listening')
  t.match(await failure(enrollAt(await requestFor('c1'), (server.address() as AddressInfo).port)), {
    message: /it does not support join tokens/,
    hint: /the cluster port/,
  })
})

void t.test('a request is bounded in size and time, and the WAN port accepts none', async t => {
  const clock = new FakeClock()
  const received: unknown[] = []
  const { lan, wan } = await listen(t, body => Promise.resolve(received.push(body)), testIdentity(), clock)
  t.match(await send(lan, 'x'.repeat(4097)), /the message is larger than 4096 bytes/)
  t.equal(await send(wan, '1\n'), '')
  let response: string | undefined
  const idle = clock.pending
  void send(lan, '{"node":').then(text => (response = text))
  await until('the server waits for the rest', () => clock.pending >= idle + 2)
  t.equal(await send(lan, `"${'x'.repeat(4094)}"\n2\n`), '{"result":1}\n')
  await clock.advance(5100)
  await until('the server closes the connection', () => response === '')
  t.equal(received.length, 1)
})

void t.test('attempts with unknown tokens are limited, and do not delay a machine with a valid one', async t => {
  const clock = new FakeClock()
  const { handler, requestFor } = await openHandler(t, clock)
  const request = await requestFor('c1')
  const guess = (address: string) => handler({ ...request, secret: newJoinSecret() }, address).catch(errorCode)
  const codes = await Promise.all(Array.from({ length: 100 }, () => guess('192.0.2.1')))
  t.equal(codes.filter(code => code === 'JOIN_TOKEN_UNKNOWN').length, unknownTokenLimit.burst)
  t.equal(codes.at(-1), 'ENROLL_BUSY')
  t.equal(await guess('192.0.2.2'), 'JOIN_TOKEN_UNKNOWN', 'another address learns the cause')
  t.match(await handler(request, '192.0.2.1'), { key: key.joinKey })
})

void t.test('a server queues a bounded number of enrollments, and all of those succeed', async t => {
  const { handler, requestFor, catalog } = await openHandler(t)
  const request = await requestFor('n')
  const all = Array.from({ length: 140 }, (_, i) => handler({ ...request, ...newMachine(`n${i}`) }, '192.0.2.1'))
  const outcomes = await Promise.all(all.map(one => one.then(() => 'enrolled', errorCode)))
  t.strictSame([...new Set(outcomes)], ['enrolled', 'ENROLL_BUSY'])
  t.equal(catalog.enrollments.all().length, maxWaitingEnrollments + 1)
})

void t.test('a malformed request gets a client error, changes nothing and reveals nothing', async t => {
  const { handler, requestFor, catalog } = await openHandler(t)
  const { lan } = await listen(t, handler, testIdentity())
  const valid = await requestFor('c1')
  const { revision } = catalog
  const notText = fc.jsonValue().filter(value => typeof value !== 'string' && typeof value !== 'boolean')
  const badName = fc.tuple(fc.string({ unit: 'binary' }), fc.constantFrom('"', '\n', '\0', '/', ' ', '$', '\\', 'é'))
  const field = fc.constantFrom(...Object.keys(valid))
  const kind = fc.constantFrom(...Object.keys(valid.secrets))
  const objects = fc.oneof(
    fc.jsonValue(),
    fc.tuple(field, fc.option(notText, { nil: undefined })).map(([name, value]) => ({ ...valid, [name]: value })),
    fc.tuple(field, fc.constant('x'.repeat(600))).map(([name, value]) => ({ ...valid, [name]: value })),
    badName.map(([text, bad]) => ({ ...valid, node: `n${bad}${text}` })),
    fc.string().map(nodeId => ({ ...valid, nodeId })),
    fc.string().map(secret => ({ ...valid, secret })),
    fc
      .tuple(kind, fc.oneof(fc.string(), notText))
      .map(([name, value]) => ({ ...valid, secrets: { ...valid.secrets, [name]: value } })),
    fc.constant({ ...valid, secrets: { ...valid.secrets, dns: valid.secrets.agent } }),
  )
  const text = JSON.stringify(valid)
  const requests = fc.oneof(
    { weight: 8, arbitrary: objects.map(value => Buffer.from(JSON.stringify(value))) },
    fc.uint8Array({ maxLength: 6000, size: 'max' }),
    fc.nat(text.length - 1).map(length => Buffer.from(text.slice(0, length))),
    fc.constant(Buffer.from('['.repeat(4000))),
  )
  const property = fc.asyncProperty(requests, async bytes => {
    const response = await send(lan, Buffer.concat([bytes, Buffer.from('\n')]))
    const { status } = JSON.parse(response) as { status: number }
    const reveals = [key.joinKey, valid.secret, valid.secrets.agent].some(secret => response.includes(secret))
    return status >= 400 && status < 500 && !reveals && catalog.revision === revision
  })
  await fc.assert(property, { numRuns: propertyRuns(400) })
  t.equal((await enrollAt(valid, lan)).key, key.joinKey)
})

void t.test('a request needs a valid name, a UUID as its node ID, and three different UUIDs as secrets', async t => {
  const request = { ...newMachine('web'), secret: newJoinSecret(), server: false }
  const { secrets } = request
  t.strictSame(enrollmentRequest(request), request)
  for (const change of [
    { node: 'web/../db' },
    { nodeId: 'web' },
    { secrets: { ...secrets, dns: 'anonymous' } },
    { secrets: { ...secrets, dns: secrets.agent } },
  ])
    t.throws(
      () => readMessage('it', enrollmentRequest, { ...request, ...change }),
      { name: 'MusterError' },
      JSON.stringify(change),
    )
})

void t.test('a caller with an unknown token does not learn the name of the datacenter', async t => {
  const { handler } = await openHandler(t)
  const request = { ...newMachine('c1'), datacenter: 'guess', secret: newJoinSecret(), server: false }
  await t.rejects(handler(request, '192.0.2.1'), { code: 'JOIN_TOKEN_UNKNOWN' })
})
