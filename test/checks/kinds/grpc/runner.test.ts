import * as grpc from '@grpc/grpc-js'
import t, { type Test } from 'tap'
import { healthRequest, healthResponse } from '../../../../src/checks/kinds/grpc/runner.js'
import { kinds, type CheckResult } from '../../../../src/checks/index.js'
import { testCertificate } from '../../../support/certificate.js'
import fc from '../../../support/fast-check.js'
import { context } from '../../definition.js'

const check = (
  address: string,
  service = '',
  more: { useTls?: boolean; tlsSkipVerify?: boolean; tlsServerName?: string; timeout?: number } = {},
  isContainerCheck = false,
): Promise<CheckResult> =>
  kinds.grpc.run(
    {
      type: 'grpc',
      address,
      service,
      useTls: false,
      tlsServerName: '',
      tlsSkipVerify: false,
      interval: 10_000,
      timeout: 3000,
      ...more,
    },
    { ...context(), isContainerCheck },
  )

/** Selects a response that repeats SERVING a hundred times. */
const large = -1

/** A gRPC server with a health service: it knows '' (serving), `down` (not serving) and `silent` (never responds). */
async function serve(t: Test, credentials = grpc.ServerCredentials.createInsecure()): Promise<number> {
  const server = new grpc.Server()
  server.addService(
    {
      Check: {
        path: '/grpc.health.v1.Health/Check',
        requestStream: false,
        responseStream: false,
        requestSerialize: (service: string) => healthRequest.encode({ service }),
        requestDeserialize: (bytes: Buffer) => ({ service: bytes.subarray(2).toString() }),
        responseSerialize: (status: number) =>
          status === large ? Buffer.alloc(200, '\b\x01') : Buffer.from([0x08, status]),
        responseDeserialize: (bytes: Buffer) => healthResponse.decode(bytes).status,
      },
    },
    {
      Check: (call: grpc.ServerUnaryCall<{ service: string }, number>, callback: grpc.sendUnaryData<number>) => {
        if (call.request.service === '') callback(null, 1)
        else if (call.request.service === 'large') callback(null, large)
        else if (call.request.service === 'down') callback(null, 2)
        else if (call.request.service !== 'silent')
          callback({ code: grpc.status.NOT_FOUND, details: 'unknown service' })
      },
    },
  )
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', credentials, (error, bound) => {
      if (error === null) resolve(bound)
      else reject(error)
    })
  })
  t.teardown(() => {
    server.forceShutdown()
  })
  return port
}

void t.test('a gRPC check passes on SERVING, and is critical on any other status or error', async t => {
  const at = `127.0.0.1:${await serve(t)}`
  t.strictSame(await check(at), { status: 'passing', output: `gRPC check ${at}: success` })
  t.strictSame(await check(at, 'down'), { status: 'critical', output: `gRPC check ${at}/down: NOT_SERVING` })
  t.strictSame(await check(at, 'other'), {
    status: 'critical',
    output: `gRPC check ${at}/other: rpc error: code = NOT_FOUND desc = unknown service`,
  })
  t.equal((await check(at, 'large')).status, 'passing')
  t.match(await check(at, 'large', {}, true), { status: 'critical', output: /a message of 200 bytes/ })
  t.match(await check(at, 'silent', { timeout: 150 }), { status: 'critical', output: /DEADLINE_EXCEEDED/ })
  t.match(await check('127.0.0.1:1'), { status: 'critical', output: /UNAVAILABLE.*ECONNREFUSED/ })
  t.match(await check('127.0.0.1'), { status: 'critical', output: /not an address/ })
})

void t.test('a gRPC check over TLS rejects an untrusted certificate unless tls_skip_verify is set', async t => {
  const { cert, key } = await testCertificate('check.test')
  const credentials = grpc.ServerCredentials.createSsl(null, [
    { cert_chain: Buffer.from(cert), private_key: Buffer.from(key) },
  ])
  const at = `127.0.0.1:${await serve(t, credentials)}`
  t.match(await check(at, '', { useTls: true }), { status: 'critical', output: /UNAVAILABLE/ })
  t.match(await check(at, '', { useTls: true, tlsSkipVerify: true }), { status: 'passing' })
  t.match(await check(at, '', { useTls: true, tlsSkipVerify: true, tlsServerName: 'check.test' }), {
    status: 'passing',
  })
})

void t.test('gRPC health requests are encoded and responses decoded as protobuf', t => {
  t.strictSame(healthRequest.encode({ service: '' }), Buffer.alloc(0))
  t.strictSame(healthRequest.encode({ service: 'ab' }), Buffer.from([0x0a, 2, 0x61, 0x62]))
  t.strictSame(healthRequest.encode({ service: 'x'.repeat(300) }).subarray(0, 3), Buffer.from([0x0a, 0xac, 0x02]))
  for (const [name, bytes, expected] of [
    ['an empty message', [], 0],
    ['serving', [8, 1], 1],
    ['other fields before and after', [0x12, 2, 9, 9, 0x25, 1, 2, 3, 4, 8, 2, 0x19, 1, 2, 3, 4, 5, 6, 7, 8], 2],
    ['the last status wins', [8, 1, 8, 3], 3],
  ] as const)
    t.equal(healthResponse.decode(Buffer.from(bytes)).status, expected, name)
  t.throws(() => healthResponse.decode(Buffer.from([8])).status, /ends too early/)
  t.throws(() => healthResponse.decode(Buffer.from([0x0f])).status, /not a protobuf/)
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), bytes => {
      try {
        return typeof healthResponse.decode(Buffer.from(bytes)).status === 'number'
      } catch (error) {
        return error instanceof Error
      }
    }),
  )
  t.end()
})
