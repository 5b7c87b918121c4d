import fs from 'node:fs'
import http, { type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import t, { type Test } from 'tap'
import { findLocalCredential } from '../../../src/cli/api/local-credential.js'
import { forwardedHeaders } from '../../../src/cluster/rpc/forwarded-headers.js'
import {
  acceptsLocalCredential,
  localConnectionName,
  localCredentialHeader,
  localCredentialProof,
} from '../../../src/model/acl/local-credential.js'
import { commandLine } from '../../support/command-line.js'
import { needsSymlinks } from '../../support/needs.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const secret = 'a'.repeat(64)

/** Looks the credential up at a server that responds with `bodyOf`, given a valid proof for the request. */
async function lookUp(t: Test, bodyOf: (proof: string) => unknown, status = 200, known = secret) {
  const server = http.createServer(({ url = '', socket }, response) => {
    const body = bodyOf(localCredentialProof(known, url.split('=')[1] ?? '', localConnectionName(socket) ?? ''))
    response.writeHead(status).end(typeof body === 'string' ? body : JSON.stringify(body))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => void server.close())
  const { port } = server.address() as AddressInfo
  const get = (path: string) =>
    new Promise<IncomingMessage>(resolve => http.get({ host: '127.0.0.1', port, path, agent: false }, resolve))
  return findLocalCredential({ kind: 'tcp', tls: false, host: 'localhost', port }, get)
}

t.test('the CLI reads only a credential file whose content the agent has proved to know', async t => {
  const directory = temporaryDirectory(t)
  const File = path.join(directory, 'local-credential')
  const other = path.join(directory, 'other')
  for (const one of [File, other]) fs.writeFileSync(one, `${secret}\n`)
  t.match(await lookUp(t, proof => ({ File, Proofs: [proof] })), { secret, target: { host: '127.0.0.1' } })
  t.equal(await lookUp(t, () => ({ File, Proofs: [secret] })), undefined)
  t.equal(await lookUp(t, proof => ({ File: other, Proofs: [proof] })), undefined)
})

t.test('the CLI goes on without the credential if the agent is Consul, older, or sends nonsense', async t => {
  for (const body of ['', 'Invalid URL path: not a recognized HTTP API endpoint'])
    t.equal(await lookUp(t, () => body, 404), undefined)
  const bodies = [null, [], { File: 1, Proofs: [] }, { File: '\0/local-credential', Proofs: [] }, 'x'.repeat(20_000)]
  for (const body of bodies) t.equal(await lookUp(t, () => body), undefined)
})

t.test('only a connection within one machine has a name', t => {
  const nameOf = (localAddress: string, remoteAddress: string) =>
    localConnectionName({ localAddress, localPort: 1, remoteAddress, remotePort: 2 })
  t.equal(nameOf('::ffff:127.0.0.2', '127.0.0.1'), '127.0.0.1 2 127.0.0.2 1')
  t.equal(nameOf('192.0.2.1', '192.0.2.1'), '192.0.2.1 1 192.0.2.1 2')
  t.equal(nameOf('192.0.2.1', '192.0.2.2'), undefined)
  t.equal(nameOf('127.0.0.1', '192.0.2.2'), undefined)
  t.end()
})

t.test('the local credential applies to no path that only resembles an endpoint of the agent', t => {
  t.ok(acceptsLocalCredential('/v1/agent/enroll'))
  for (const one of ['/v1/kv/v1/agent/self', '/v1/agent/stream', '/v1/agent/selfish', '/v1/agent/', 'self'])
    t.notOk(acceptsLocalCredential(one), one)
  t.end()
})

t.test('an agent never forwards the local credential', t => {
  const rawHeaders = ['X-Muster-Local-Credential', secret, 'X-Other', 'forwarded']
  const parsed = { 'x-muster-local-credential': secret, 'x-other': 'forwarded' }
  const request = { rawHeaders, headers: parsed, socket: {} } as unknown as IncomingMessage
  const headers = forwardedHeaders(request, [])
  t.strictSame([headers.includes('forwarded'), headers.includes(secret)], [true, false])
  t.end()
})

t.test('the CLI does not follow a link that has the name of the credential file', needsSymlinks, async t => {
  const directory = temporaryDirectory(t)
  const File = path.join(directory, 'local-credential')
  fs.writeFileSync(path.join(directory, 'other'), secret)
  fs.symlinkSync('other', File)
  t.equal(await lookUp(t, proof => ({ File, Proofs: [proof] })), undefined)
})

t.test('the CLI ignores a credential file whose content is short enough to be guessed', async t => {
  const File = path.join(temporaryDirectory(t), 'local-credential')
  fs.writeFileSync(File, 'a')
  t.equal(await lookUp(t, proof => ({ File, Proofs: [proof] }), 200, 'a'), undefined)
})

t.test('the CLI does not send the credential again after the agent has closed the connection', async t => {
  const File = path.join(temporaryDirectory(t), 'local-credential')
  fs.writeFileSync(File, secret)
  let received = 0
  const server = http.createServer(({ url = '', socket, headers }, response) => {
    if (headers[localCredentialHeader] === secret) {
      received++
      socket.destroy()
    } else {
      const proof = localCredentialProof(secret, url.split('=')[1] ?? '', localConnectionName(socket) ?? '')
      response.end(JSON.stringify({ File, Proofs: [proof] }))
    }
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => void server.close())
  t.match(await commandLine(['info'], server.address() as AddressInfo), { code: 1, err: /cannot be reached/ })
  t.equal(received, 1)
})
