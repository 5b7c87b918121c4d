import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import net from 'node:net'
import { gzipSync } from 'node:zlib'
import t from 'tap'
import { readArchive } from '../../src/backup/index.js'
import { packTar, tarEntry } from '../../src/backup/tar.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { serve } from './support/serve.js'

/** Resolves once the server waits for the body. */
async function startUpload(port: number): Promise<http.ClientRequest> {
  const headers = { Expect: '100-continue' }
  const upload = http.request({ host: '127.0.0.1', port, path: '/v1/snapshot', method: 'PUT', headers, agent: false })
  await once(upload, 'continue')
  return upload
}

void t.test('a server accepts one snapshot upload at a time, and the next after one that has failed', async t => {
  const served = await serve(t)
  await served.put('/v1/kv/a', 'one')
  const saved = (await served.get('/v1/snapshot')).bytes
  await served.put('/v1/kv/a', 'two')
  const upload = await startUpload(served.port)
  t.match(await served.put('/v1/snapshot', saved), { status: 409, body: 'a snapshot is being restored already' })
  const [response] = (await once(upload.end(saved), 'response')) as [http.IncomingMessage]
  t.equal(response.resume().statusCode, 200)
  t.equal((await served.get('/v1/kv/a?raw')).body, 'one')

  t.match(await served.put('/v1/snapshot', gzipSync(Buffer.alloc(1024 * 1024))), {
    status: 500,
    body: /^failed to read snapshot file: meta\.json is missing/,
  })
  t.match(await served.put('/v1/snapshot', saved.subarray(0, -9)), { status: 500, body: /unexpected EOF/ })
  const broken = await startUpload(served.port)
  broken.on('error', () => undefined).destroy()
  await until('the next upload is accepted', async () => (await served.put('/v1/snapshot', saved)).status === 200)
})

void t.test('a snapshot that the server has no memory for is rejected at its header', async t => {
  const { put } = await serve(t)
  const meta = packTar([{ name: 'meta.json', data: Buffer.from('{"Version":1}') }], 0).subarray(0, 1024)
  t.match(await put('/v1/snapshot', gzipSync(Buffer.concat([meta, ...tarEntry('state.bin', 2 ** 50, [], 0)]))), {
    status: 413,
    body: `the snapshot has ${2 ** 50} bytes of state, but this server has memory for `,
  })
})

void t.test('a snapshot is streamed and compressed once, and a download that is given up blocks no other', async t => {
  const served = await serve(t)
  const value = randomBytes(500_000)
  for (let i = 0; i < 24; i++) await served.put(`/v1/kv/${i}`, value)
  const options = { host: '127.0.0.1', port: served.port, path: '/v1/snapshot', headers: { 'Accept-Encoding': 'gzip' } }
  const download = async () => ((await once(http.get(options), 'response')) as [http.IncomingMessage])[0]
  const abandoned = await download()
  t.strictSame([abandoned.headers['transfer-encoding'], abandoned.headers['content-encoding']], ['chunked', undefined])
  abandoned.destroy()
  t.equal((await readArchive(await download())).records.length, 24)
})

void t.test('snapshot saves run one at a time, and a queued save is skipped if its client disconnects', async t => {
  const served = await serve(t)
  await served.put('/v1/kv/a', 'one')
  const save = served.catalog.save.bind(served.catalog)
  let now = 0
  let most = 0
  let made = 0
  const release: (() => void)[] = []
  served.catalog.save = async options => {
    most = Math.max(most, ++now)
    made++
    await new Promise<void>(resolve => {
      release.push(resolve)
    })
    now--
    return save(options)
  }
  const pending = Array.from({ length: 3 }, () => served.get('/v1/snapshot'))
  await until('the first save starts', () => release.length === 1)
  const forced = net.connect(served.port, '127.0.0.1')
  forced.on('error', () => undefined)
  forced.write('GET /v1/snapshot HTTP/1.1\r\nHost: x\r\n\r\n')
  await until('the fourth client connects', () => served.metrics.now('http.connections') === 4)
  forced.destroy()
  await until('the fourth client disconnects', () => served.metrics.now('http.connections') === 3)
  for (let i = 0; i < 3; i++) {
    await until('the next save starts', () => release.length === 1)
    release.pop()?.()
  }
  for (const reply of await Promise.all(pending)) t.equal(reply.status, 200)
  t.strictSame([most, made], [1, 3])
})

void t.test('a cluster without ACLs restores a Consul snapshot with ACLs only with allow-unprotected', async t => {
  const { put, catalog } = await serve(t, { dataDir: temporaryDirectory(t) })
  const archive = fs.readFileSync('test/fixtures/snapshots/consul-1.10-acl.snap')
  await put('/v1/kv/before', 'one')
  t.match(await put('/v1/snapshot', archive), { status: 409, body: /without a token; nothing was restored/ })
  t.ok(catalog.kv.get('before'))
  t.equal((await put('/v1/snapshot?allow-unprotected', archive)).status, 200)
  t.notOk(catalog.kv.get('before'))
})
