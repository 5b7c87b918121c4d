import { X509Certificate } from 'node:crypto'
import fs from 'node:fs'
import { createServer as createPlain } from 'node:http'
import { createServer, type ServerOptions } from 'node:https'
import type { AddressInfo, Server } from 'node:net'
import path from 'node:path'
import { Readable } from 'node:stream'
import t, { type Test } from 'tap'
import { dispatch } from '../../src/cli/dispatch.js'
import { testCa, writePem } from '../support/test-ca.js'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

/** Runs command lines within this process, in a folder. */
function commandLine(cwd: string) {
  return async (line: string, env: Readonly<Record<string, string>> = {}) => {
    let out = ''
    let err = ''
    const code = await dispatch(line.split(' '), {
      out: text => (out += Buffer.from(text).toString('utf8')),
      err: text => (err += text),
      stdin: Readable.from([]),
      env: { HOME: '/', ...env },
      cwd,
      color: false,
      errColor: false,
      width: undefined,
      interrupted: new AbortController().signal,
    })
    return { code, out, err }
  }
}

void t.test("tls ca create and tls cert create use Consul's file names, modes and key usages", async t => {
  const folder = temporaryDirectory(t)
  const muster = commandLine(folder)
  t.strictSame(await muster('tls ca create'), {
    code: 0,
    out: '==> Saved consul-agent-ca.pem\n==> Saved consul-agent-ca-key.pem\n',
    err: '',
  })
  t.match(await muster('tls ca create'), { code: 1, err: /^Error: consul-agent-ca\.pem already exists\./ })
  t.match(await muster('tls cert create -server -node n1 -additional-dnsname a.test -additional-ipaddress fd00::1'), {
    code: 0,
    out: '==> Using consul-agent-ca.pem and consul-agent-ca-key.pem\n==> Saved dc1-server-consul-0.pem\n==> Saved dc1-server-consul-0-key.pem\n',
    err: /^==> WARNING/,
  })
  t.match(await muster('tls cert create -server -dc dc2'), { out: /dc2-server-consul-0\.pem/ })
  t.match(await muster('tls cert create -server'), { out: /dc1-server-consul-1\.pem/ })
  await muster('tls cert create -client')
  await muster('tls cert create -cli -additional-dnsname a.test -days 2')
  const names = certificate(folder, 'dc1-server-consul-0')
  t.equal(
    names.subjectAltName,
    'DNS:a.test, DNS:n1.server.dc1.consul, DNS:server.dc1.consul, DNS:localhost, IP Address:FD00:0:0:0:0:0:0:1, IP Address:127.0.0.1',
  )
  const cli = certificate(folder, 'dc1-cli-consul-0')
  t.match(cli, {
    subject: 'CN=cli.dc1.consul',
    subjectAltName: 'DNS:cli.dc1.consul, DNS:localhost',
    keyUsage: undefined,
  })
  t.equal(Date.parse(cli.validTo) - Date.parse(cli.validFrom), 2 * 86_400_000)
  t.equal(fs.statSync(path.join(folder, 'dc1-cli-consul-0-key.pem')).mode & 0o777, 0o600)
  t.match(fs.readFileSync(path.join(folder, 'consul-agent-ca-key.pem'), 'utf8'), /^-----BEGIN EC PRIVATE KEY-----/)
  const verified = async (purpose: string, name: string): Promise<string> =>
    (
      await run('openssl', ['verify', '-x509_strict', '-CAfile', 'consul-agent-ca.pem', '-purpose', purpose, name], {
        cwd: folder,
      })
    ).out
  for (const purpose of ['sslserver', 'sslclient']) {
    t.equal(await verified(purpose, 'dc1-server-consul-0.pem'), 'dc1-server-consul-0.pem: OK\n')
    t.equal(await verified(purpose, 'dc1-client-consul-0.pem'), 'dc1-client-consul-0.pem: OK\n')
  }
  t.equal(await verified('sslclient', 'dc1-cli-consul-0.pem'), 'dc1-cli-consul-0.pem: OK\n')
})

void t.test('tls cert create accepts a CA file with a comment in Windows-1252', async t => {
  const folder = temporaryDirectory(t)
  const muster = commandLine(folder)
  await muster('tls ca create')
  fs.appendFileSync(path.join(folder, 'consul-agent-ca.pem'), '# Zürich\n', 'latin1')
  t.hasStrict(await muster('tls cert create -client'), { code: 0, err: '' })
})

/** The members of a certificate that tests compare: they are getters. */
function certificate(folder: string, name: string) {
  const { subject, subjectAltName, keyUsage, validFrom, validTo } = new X509Certificate(
    fs.readFileSync(path.join(folder, `${name}.pem`)),
  )
  return { subject, subjectAltName, keyUsage, validFrom, validTo }
}

void t.test('a CA created with -name-constraint is valid only for the permitted domains', async t => {
  const folder = temporaryDirectory(t)
  const muster = commandLine(folder)
  await muster('tls ca create -domain corp -name-constraint -additional-name-constraint extra.test -cluster-id c1')
  await muster('tls cert create -client -domain corp')
  await muster('tls cert create -client -domain corp -additional-dnsname foreign.test')
  const verify = (name: string) => run('openssl', ['verify', '-CAfile', 'corp-agent-ca.pem', name], { cwd: folder })
  t.match(await verify('dc1-client-corp-0.pem'), { code: 0 })
  t.match(await verify('dc1-client-corp-1.pem'), { code: 2, err: /permitted subtree violation/ })
  t.equal(certificate(folder, 'corp-agent-ca').subjectAltName, 'URI:spiffe://c1.corp')
})

void t.test('tls commands reject invalid flags and a missing CA without writing any file', async t => {
  const folder = temporaryDirectory(t)
  const muster = commandLine(folder)
  for (const [line, message] of [
    ['tls cert create', 'Please provide either -server, -client, or -cli'],
    ['tls cert create -server -cli', 'Please provide either -server, -client, or -cli'],
    ['tls cert create -client -node n', '-node requires -server'],
    ['tls cert create -client', 'Error reading CA: open consul-agent-ca.pem: no such file or directory'],
    ['tls cert create -client -days 0', '-days must be at least 1'],
    [
      'tls cert create -client -additional-ipaddress a.test',
      '-additional-ipaddress must be an IP address, found "a.test"',
    ],
    ['tls ca create -additional-name-constraint a', '-additional-name-constraint needs -name-constraint'],
  ] as const) {
    const { code, err } = await muster(line)
    t.equal(code, 1, line)
    t.ok(err.includes(`Error: ${message}`), err)
  }
  t.strictSame(fs.readdirSync(folder), [])
})

/** Listens on a free port until the test ends. */
async function listening(t: Test, server: Server): Promise<string> {
  await new Promise<void>(resolve => {
    server.listen(0, '127.0.0.1', resolve)
  })
  t.teardown(() => server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

void t.test('a TLS connection error in the CLI names the certificate problem and the flag that fixes it', async t => {
  const folder = temporaryDirectory(t)
  const muster = commandLine(folder)
  const issuer = testCa()
  const other = testCa('Other CA')
  const own = issuer.sign('cli.test')
  const foreign = other.sign('cli.test')
  writePem(folder, {
    'ca': issuer.ca,
    'other': other.ca,
    'own': own.cert,
    'own-key': own.key,
    'foreign': foreign.cert,
    'foreign-key': foreign.key,
  })
  const serve = (options: ServerOptions = issuer.sign('agent.test')): Promise<string> =>
    listening(
      t,
      createServer(options, (_request, response) => {
        response.end('"127.0.0.1:8300"')
      }),
    )
  const good = await serve()
  const expired = await serve(issuer.sign('agent.test', 0.5))
  const strict = { ...issuer.sign('agent.test'), ca: issuer.ca, requestCert: true, rejectUnauthorized: true }
  const mutual = await serve(strict)
  const mutualTls12 = await serve({ ...strict, maxVersion: 'TLSv1.2' })
  const plain = await listening(t, createPlain())
  const cases: readonly (readonly [address: string, flags: string, expected: RegExp])[] = [
    [good, '-ca-file other.pem', /is not trusted: .*\n.*-ca-file or -ca-path did not sign it/],
    [good, '', /is not trusted: .*\n.*with -ca-file \(MUSTER_CACERT, CONSUL_CACERT\)/],
    [
      good,
      '-ca-file ca.pem -tls-server-name x.test',
      /is for other names: agent\.test, .*\n.*-tls-server-name=agent\.test/,
    ],
    [expired, '-ca-file ca.pem', /is not trusted: a certificate of its chain has expired\n.*"cert_file" of the agent/],
    [mutual, '-ca-file ca.pem', /requires a client certificate\n.*-client-cert and -client-key/],
    [mutualTls12, '-ca-file ca.pem', /requires a client certificate/],
    [
      mutual,
      '-ca-file ca.pem -client-cert foreign.pem -client-key foreign-key.pem',
      /after receiving the client certificate\n/,
    ],
    [good, '-ca-file ca.pem -client-cert own.pem', /both client cert and client key must be provided\n/],
    [
      good,
      '-ca-file ca.pem -client-cert own.pem -client-key foreign-key.pem',
      /does not match public key\n.*-client-key/,
    ],
    [good, '-ca-file nowhere.pem', /open .*nowhere\.pem: no such file or directory\n.*-ca-file \(or CONSUL_CACERT\)/],
    [plain, '-ca-file ca.pem', /does not speak TLS\n/],
  ]
  for (const [address, flags, expected] of cases) {
    const { code, err } = await muster(`operator raft list-peers -http-addr=https://${address} ${flags}`.trim())
    t.equal(code, 1, flags)
    t.match(err, expected, flags)
  }
  const env = {
    CONSUL_HTTP_ADDR: mutual,
    CONSUL_HTTP_SSL: 'true',
    CONSUL_CACERT: 'other.pem',
    MUSTER_CACERT: 'ca.pem',
    CONSUL_CLIENT_CERT: 'own.pem',
    CONSUL_CLIENT_KEY: 'own-key.pem',
    CONSUL_TLS_SERVER_NAME: 'agent.test',
  }
  t.match(await muster('ready', env), { code: 0 }, 'MUSTER_* variables override CONSUL_* variables')
  t.match(await muster('ready', { CONSUL_HTTP_ADDR: `https://${expired}`, CONSUL_HTTP_SSL_VERIFY: 'false' }), {
    code: 0,
  })
})
