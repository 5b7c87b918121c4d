import fs from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import t from 'tap'
import { assertPrivateMode } from '../support/file-mode.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { serve } from './support/serve.js'

void t.test('snapshot uploads run one at a time, through a temporary file that is removed afterward', async t => {
  const dataDir = temporaryDirectory(t)
  const served = await serve(t, { dataDir })
  await served.put('/v1/kv/a', 'one')
  const saved = (await served.get('/v1/snapshot')).bytes
  await served.put('/v1/kv/a', 'two')
  const half = saved.length >> 1
  const uploads = (): string[] => fs.readdirSync(dataDir)
  const upload = net.connect(served.port, '127.0.0.1')
  t.teardown(() => upload.destroy())
  let reply = ''
  upload.on('data', data => {
    reply += data.toString()
  })
  upload.write(`PUT /v1/snapshot HTTP/1.1\r\nHost: x\r\nContent-Length: ${saved.length}\r\n\r\n`)
  upload.write(saved.subarray(0, half))
  const [file] = await until(
    'the first half of the upload is on disk',
    () => uploads().some(name => fs.statSync(path.join(dataDir, name)).size === half) && uploads(),
  )
  t.match(file, /\.upload\.tmp$/)
  assertPrivateMode(t, path.join(dataDir, file ?? ''))
  t.match(await served.put('/v1/snapshot', saved), { status: 409, body: 'a snapshot is being restored already' })
  upload.write(saved.subarray(half))
  await until('the upload succeeds', () => reply.startsWith('HTTP/1.1 200 '))
  t.equal((await served.get('/v1/kv/a?raw')).body, 'one')
  t.strictSame(uploads(), [])

  t.match(await served.put('/v1/snapshot', gzipSync(Buffer.alloc(1024 * 1024))), {
    status: 500,
    body: /^failed to read snapshot file: meta\.json is missing/,
  })
  t.match(await served.put('/v1/snapshot', saved.subarray(0, half)), { status: 500, body: /unexpected EOF/ })
  t.strictSame(uploads(), [], 'a rejected upload leaves no file')

  const broken = net.connect(served.port, '127.0.0.1', () => {
    broken.write(`PUT /v1/snapshot HTTP/1.1\r\nHost: x\r\nContent-Length: ${saved.length}\r\n\r\nx`)
  })
  await until('another upload starts', () => uploads().length === 1)
  broken.destroy()
  await until('the file of the aborted upload is removed', () => uploads().length === 0)
  t.equal((await served.put('/v1/snapshot', saved)).status, 200, 'the next upload is accepted')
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
