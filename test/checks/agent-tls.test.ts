import * as grpc from '@grpc/grpc-js'
import { createSecureServer } from 'node:http2'
import { createServer } from 'node:https'
import type { AddressInfo, Server } from 'node:net'
import t, { type Test } from 'tap'
import { healthRequest, healthResponse } from '../../src/checks/kinds/grpc/runner.js'
import { kinds, type CheckTls } from '../../src/checks/index.js'
import { CertificateReloader } from '../../src/lib/tls/index.js'
import { testCa, writePem } from '../support/test-ca.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { context, plainTls } from './definition.js'

const timed = { interval: 10_000, timeout: 5000 }
const unnamed = { tlsServerName: '', tlsSkipVerify: false }

async function listening(t: Test, server: Server): Promise<string> {
  await new Promise<void>(resolve => {
    server.listen(0, '127.0.0.1', resolve)
  })
  t.teardown(() => server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

void t.test("checks present the agent's client certificate and verify the configured server name", async t => {
  const testRoot = testCa()
  const agentCertificate = testRoot.sign('agent.test')
  const served = testRoot.sign('served.test')
  const files = writePem(temporaryDirectory(t), {
    ca: testRoot.ca,
    cert: agentCertificate.cert,
    key: agentCertificate.key,
  })
  const certificates = new CertificateReloader({
    caFile: files.ca,
    caPath: '',
    certFile: files.cert,
    keyFile: files.key,
    tlsMinVersion: 'TLSv1.2',
    tlsCipherSuites: [],
  })
  const asAgent = (serverName: string): CheckTls => ({
    context: () => certificates.context,
    trustedCas: () => certificates.trustedCas,
    serverName: () => serverName,
  })
  const mutualTls = { ...served, ca: testRoot.ca, requestCert: true, rejectUnauthorized: true }
  const web = await listening(
    t,
    createServer(mutualTls, (_request, response) => {
      response.end('fine')
    }),
  )
  const http2 = await listening(t, createSecureServer(mutualTls))
  const rpc = await grpcServer(t, testRoot.ca, served)
  const runs = {
    http: (tls: CheckTls) =>
      kinds.http.run(
        {
          type: 'http',
          url: `https://${web}/`,
          method: 'GET',
          header: {},
          body: '',
          disableRedirects: false,
          ...timed,
          ...unnamed,
        },
        context(100, tls),
      ),
    tcp: (tls: CheckTls) =>
      kinds.tcp.run({ type: 'tcp', address: web, useTls: true, ...timed, ...unnamed }, context(100, tls)),
    tls: (tls: CheckTls) =>
      kinds.tls.run(
        { type: 'tls', address: web, warningDays: 1, criticalDays: 0, ...timed, ...unnamed },
        context(100, tls),
      ),
    h2ping: (tls: CheckTls) =>
      kinds.h2ping.run({ type: 'h2ping', address: http2, useTls: true, ...timed, ...unnamed }, context(100, tls)),
    grpc: (tls: CheckTls) =>
      kinds.grpc.run(
        { type: 'grpc', address: rpc, service: '', useTls: true, ...timed, ...unnamed },
        context(100, tls),
      ),
  }
  for (const [kind, check] of Object.entries(runs)) {
    t.match(await check(asAgent('served.test')), { status: 'passing' }, kind)
    t.match(await check(asAgent('other.test')), { status: 'critical' }, `${kind}, with the wrong server name`)
    t.match(await check(plainTls), { status: 'critical' }, `${kind}, without the agent's CA and certificate`)
  }
})

/** A healthy gRPC server that requires a client certificate signed by `ca`. */
async function grpcServer(t: Test, ca: string, { cert, key }: { cert: string; key: string }): Promise<string> {
  const server = new grpc.Server()
  const check = {
    path: '/grpc.health.v1.Health/Check',
    requestStream: false,
    responseStream: false,
    requestSerialize: (service: string) => healthRequest.encode({ service }),
    requestDeserialize: (bytes: Buffer) => bytes,
    responseSerialize: (status: number) => Buffer.from([0x08, status]),
    responseDeserialize: (bytes: Buffer) => healthResponse.decode(bytes).status,
  } as const
  server.addService(
    { Check: check },
    {
      Check: (_call: unknown, callback: grpc.sendUnaryData<number>) => {
        callback(null, 1)
      },
    },
  )
  const pair = { cert_chain: Buffer.from(cert), private_key: Buffer.from(key) }
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createSsl(Buffer.from(ca), [pair], true), (error, bound) => {
      if (error === null) resolve(bound)
      else reject(error)
    })
  })
  t.teardown(() => {
    server.forceShutdown()
  })
  return `127.0.0.1:${port}`
}
