import fs from 'node:fs'
import path from 'node:path'
import { connect } from 'node:tls'
import t from 'tap'
import { readEncryptionKey } from '../../../src/lib/tls/index.js'
import { testCa, writePem } from '../../support/test-ca.js'
import { newCluster } from '../../support/cluster.js'
import { testKeys } from '../../support/identity.js'
import { peerCertificate } from '../../support/peer-certificate.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

/** Resolves with the TLS 1.2 cipher suite that the cluster port selects from `ciphers`, or with the error code. */
const negotiatedCipher = (host: string, ciphers: string): Promise<string | undefined> =>
  new Promise(resolve => {
    const socket = connect({ host, port: 8301, ciphers, maxVersion: 'TLSv1.2', rejectUnauthorized: false })
    socket.once('secureConnect', () => {
      resolve(socket.getCipher().name)
      socket.destroy()
    })
    socket.once('error', ({ code }: NodeJS.ErrnoException) => {
      resolve(code)
    })
  })

t.test('a cluster forms with a Consul-style setup: an encryption key, certificate files and auto_encrypt', async t => {
  const folder = temporaryDirectory(t)
  const issuer = testCa()
  const filesOf = (name: string, by = issuer): object => {
    const directory = path.join(folder, name)
    fs.mkdirSync(directory, { recursive: true })
    const { ca, cert, key } = writePem(directory, { ca: issuer.ca, ...by.sign(name) })
    return { ca_file: ca, cert_file: cert, key_file: key }
  }
  const verified = { verify_incoming: true, verify_outgoing: true, verify_server_hostname: true }
  const tls = (more: object) => ({ conf: { 'tls.json': { encrypt: testKeys.one, ...verified, ...more } } })
  const cluster = newCluster(t)
  const servers = await Promise.all(
    ['s1', 's2', 's3'].map(name =>
      cluster.add({
        name,
        role: 'server',
        expect: 3,
        ...tls({
          ...filesOf('server.dc1.consul'),
          auto_encrypt: { allow_tls: true },
          tls_cipher_suites: 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
        }),
      }),
    ),
  )
  const [one] = servers
  if (one === undefined) throw new Error('no server')
  for (const server of servers.slice(1)) server.flags = [`-retry-join=${one.address}`]
  await Promise.all(servers.map(server => server.start()))
  const { joinKey } = readEncryptionKey(testKeys.one)
  const join = { role: 'client', flags: [`-retry-join=${one.address}`] } as const
  const withFiles = await cluster.add({ name: 'files', ...join, ...tls(filesOf('client.dc1.consul')) })
  const { ca } = writePem(folder, { ca: issuer.ca })
  const without = await cluster.add({
    name: 'auto',
    ...join,
    ...tls({ encrypt: joinKey, ca_file: ca, verify_incoming: false, auto_encrypt: { tls: true } }),
  })
  const handed = await cluster.add({
    name: 'handed',
    ...join,
    ...tls({ encrypt: '', ca_file: ca, verify_incoming: false, auto_encrypt: { tls: true } }),
  })
  await Promise.all([withFiles, without, handed].map(agent => agent.start()))
  const members = { s1: 'alive', s2: 'alive', s3: 'alive', files: 'alive', auto: 'alive', handed: 'alive' } as const
  await cluster.waitForMembers(members)
  await without.put('/v1/kv/a', 'b')
  t.equal(await (await handed.api('/v1/kv/a?raw')).text(), 'b')
  t.equal(await (await withFiles.api('/v1/kv/a?raw')).text(), 'b')
  await until('Raft is encrypted', () =>
    servers.every(({ etcd: [pid] }) =>
      fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('advertise-peer-urls=https:'),
    ),
  )

  const chosen = 'ECDHE-ECDSA-AES128-GCM-SHA256'
  const other = 'ECDHE-ECDSA-AES256-GCM-SHA384'
  t.equal(await negotiatedCipher(one.address, `${other}:${chosen}`), chosen)
  t.match(await negotiatedCipher(one.address, other), /_ALERT_HANDSHAKE_FAILURE$/, 'other cipher suites are rejected')

  const foreign = filesOf('client.x', testCa('Other CA'))
  const stranger = await cluster.add({ name: 'stranger', ...join, ...tls(foreign) })
  const clear = await cluster.add({ name: 'clear', ...join })
  await Promise.all([stranger, clear].map(agent => agent.start()))
  await until('the server logs both rejections', () =>
    [/signed by CN=Other CA, is not trusted/, /it does not encrypt/].every(line => line.test(one.output)),
  )
  t.match(await stranger.cli('join', one.address), { code: 1 })
  t.equal((await one.get<unknown[]>('/v1/agent/members')).length, Object.keys(members).length)

  for (const [step, key] of [
    ['-install', testKeys.other],
    ['-use', testKeys.other],
    ['-remove', testKeys.one],
  ] as const)
    await until(step, async () => (await one.cli('keyring', step, key)).code === 0)
  await until('the client agent with an issued certificate has one for the new key', async () =>
    (await peerCertificate(handed.address, 8301))?.issuer.endsWith(readEncryptionKey(testKeys.other).id),
  )
  // The servers restart their etcd for the new key, one at a time.
  await until('the key is readable', async () => (await (await handed.api('/v1/kv/a?raw')).text()) === 'b')
})
