import { createHash, X509Certificate } from 'node:crypto'
import path from 'node:path'
import t from 'tap'
import { createAgentCertificate, readEncryptionKey } from '../../../src/lib/tls/index.js'
import { writePem } from '../../support/test-ca.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

/** The vectors of docs/reference/key-derivation.md. */
const vectors = [
  {
    key: 'AAECAwQFBgcICQoLDA0ODw==',
    id: '75a3283d',
    servers: 'd03364a6b68f6cc865f65cf4200a889e3daa19d0a751fba106866cdd79ab1964',
    members: '630792032a35394b43634f98afb5194fccb903d5fe96d5d5f63ce1d10839d5cf',
    join: 'join1_h77C17iuUbZXAc7MG5o-vAExFZYvaUauC2krzrGlDvfrjHLGR-8f8pzJ6yM5B6IYTBenhj6n_LISLCLQ1VdKwfH1lYQEFbDz8kWHNF40FIf57WmnWureS2jX8Q0BwXvO7kZq1lBSE3gVdSWcRRuk-iWEuSuw27Crv2RvzUL1XwE',
  },
  {
    key: 'pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=',
    id: '09633f1e',
    servers: '60dc8262da87499f9c670ec76bec8b3d49df0e4e26418c18d91f040411af05a2',
    members: '43ce8d356edebc864286074109fcfa808785bfae3e8621a253db0d2d5cc095b9',
    join: 'join1__PH1esr8-p7n6PyOQS09aJYVtsXVqMVdj7n5U1Tt3JaEmpNM_BLH1LamvC43tAsMjemaNxW8gR3SE7MddSrGwyjUywYOBiEoK4xP5RkX0kmLbraFQEk3M6eP3NHULXW2pwrxnO3ysVURcLYeAXUX10xfrJ8e4i_2IWCFGX1Rvg0',
  },
] as const

const sha256 = (pem: string): string => createHash('sha256').update(new X509Certificate(pem).raw).digest('hex')

t.test('the CAs derived from a gossip key, or from its client-only join key, match the documented vectors', t => {
  for (const { key, id, servers, members, join } of vectors) {
    const full = readEncryptionKey(key)
    t.match(full, { id, joinKey: join, text: key })
    t.equal(sha256(full.servers.certificate), servers)
    t.equal(sha256(full.members.certificate), members)
    const joining = readEncryptionKey(join)
    t.equal(joining.id, id)
    t.equal(joining.servers.certificate, full.servers.certificate)
    t.equal(joining.members.certificate, full.members.certificate)
    t.equal(joining.joinKey, join)
    t.equal(joining.servers.issuer, undefined, 'a join key cannot sign server certificates')
  }
  t.end()
})

t.test('a malformed gossip key is rejected, and so is a client-only join key with one wrong character', t => {
  t.throws(() => readEncryptionKey('no base64 at all'), { message: 'illegal base64 data at input byte 2' })
  t.throws(() => readEncryptionKey('AAAA'), { message: 'key size must be 16, 24 or 32 bytes' })
  const { join } = vectors[0]
  for (const at of [6, 40, 60, 80, 100, join.length - 2]) {
    const wrong = `${join.slice(0, at)}${join[at] === 'A' ? 'B' : 'A'}${join.slice(at + 1)}`
    t.throws(() => readEncryptionKey(wrong), { message: 'the join key is damaged' }, String(at))
  }
  t.throws(() => readEncryptionKey(join.slice(0, -1)), { message: 'the join key is damaged' })
  t.end()
})

void t.test('OpenSSL verifies server and client agent certificates only against the CA for their role', async t => {
  const { servers, members } = readEncryptionKey(vectors[0].key)
  const { servers: known } = readEncryptionKey(vectors[0].join)
  if (servers.issuer === undefined) throw new Error('a full key signs for servers')
  const names = { node: 'n1', nodeId: 'a1', datacenter: 'dc1', addresses: ['127.0.0.1', 'fd00::1'] }
  const files = writePem(temporaryDirectory(t), {
    servers: known.certificate,
    members: members.certificate,
    server: createAgentCertificate(servers.issuer, names, Date.now()).cert,
    client: createAgentCertificate(members.issuer, names, Date.now()).cert,
  })
  const verify = async (ca: 'servers' | 'members', whose: 'server' | 'client'): Promise<string> => {
    const { out, err } = await run('openssl', [
      'verify',
      '-x509_strict',
      '-check_ss_sig',
      '-CAfile',
      files[ca],
      files[whose],
    ])
    return `${out}${err}`.replaceAll(`${path.dirname(files[whose])}/`, '')
  }
  t.equal(await verify('servers', 'server'), 'server.pem: OK\n')
  t.equal(await verify('members', 'client'), 'client.pem: OK\n')
  t.match(await verify('servers', 'client'), /unable to get local issuer certificate/)
  t.match(await verify('members', 'server'), /unable to get local issuer certificate/)
})
