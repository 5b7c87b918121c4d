// @requires coreutils
import { execFileSync, spawnSync } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { gunzipSync, gzipSync } from 'node:zlib'
import t from 'tap'
import {
  checkArchive,
  countKv,
  countRecords,
  readArchive,
  writeArchive,
  type SnapshotRecord,
} from '../../src/backup/index.js'
import { packTar, readHeader, tarEntry } from '../../src/backup/tar.js'
import { archiveBytes } from '../support/archive-bytes.js'
import fc from '../support/fast-check.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { unpackTar } from '../support/unpack-tar.js'

const meta = { ID: '3-61-1795365059157', Index: 61, Term: 3, Build: '0.1.0', Datacenter: 'dc1' }
const at = 1_795_365_059_157
const limit = 1024 * 1024
const record = (key: string, value: string | Uint8Array = ''): SnapshotRecord => ({
  key,
  value: Buffer.from(value),
  created: 2,
  modified: 2 ** 40,
})
const plain = (records: readonly SnapshotRecord[]): unknown =>
  records.map(({ value, ...rest }) => ({ ...rest, value: Buffer.from(value).toString('base64') }))

void t.test('a snapshot archive round-trips any records', async t => {
  const records = fc.array(
    fc.record({
      key: fc.string({ minLength: 1, unit: 'grapheme' }),
      value: fc.uint8Array(),
      created: fc.nat(),
      modified: fc.maxSafeNat(),
    }),
  )
  await fc.assert(
    fc.asyncProperty(records, async records => {
      const saved = await readArchive(await archiveBytes({ meta, records }, at), { limit })
      t.equal(saved.writer, 'muster')
      t.strictSame(plain(saved.records as readonly SnapshotRecord[]), plain(records))
      t.match(saved.meta, { ...meta, Version: 1 })
    }),
    { numRuns: 50 },
  )
})

void t.test('a large state is encoded over many turns of the event loop, and round-trips', async t => {
  let turn = 0
  let next = setImmediate(function count() {
    turn++
    next = setImmediate(count)
  })
  const encodedIn = new Set<number>()
  const records = Array.from({ length: 40 }, (_, i) => ({
    ...record(`kv/${i}`, Buffer.alloc(100_000, i)),
    get created() {
      encodedIn.add(turn)
      return 2
    },
  }))
  const bytes = await archiveBytes({ meta, records }, at)
  clearImmediate(next)
  t.ok(encodedIn.size >= 5, `${encodedIn.size} turns`)
  t.ok(
    isDeepStrictEqual(
      (await readArchive(bytes, { limit: 8 * limit })).records,
      records.map(one => ({ ...one })),
    ),
  )
})

void t.test('a truncated or modified snapshot archive is rejected', async t => {
  const bytes = await archiveBytes({ meta, records: [record('kv/a', 'one'), record('kv/b', 'two')] }, at)
  const invalid = { code: 'SNAPSHOT_INVALID', status: 500 }
  for (let length = 0; length < bytes.length; length += 7)
    await t.rejects(readArchive(bytes.subarray(0, length), { limit }), invalid, `truncated to ${length} bytes`)
  const tar = gunzipSync(bytes)
  // Only the contents of the three files: the tar padding between them has no checksum.
  for (const { data, name } of unpackTar(tar)) {
    for (let i = 0; i < data.length; i += 3) {
      const altered = Buffer.from(tar)
      const offset = data.byteOffset - tar.byteOffset + i
      altered[offset] = (altered[offset] ?? 0) ^ 1
      await t.rejects(readArchive(gzipSync(altered), { limit }), invalid, `${name} altered at ${i}`)
    }
  }
})

void t.test('the error for an invalid snapshot archive names the cause', async t => {
  const good = await archiveBytes({ meta, records: [record('kv/a', 'one')] }, at)
  const files = unpackTar(gunzipSync(good))
  const repacked = (change: (name: string, data: Buffer) => Buffer | undefined): Buffer => {
    const changed = files.slice(0, 2).flatMap(({ name, data }) => {
      const next = change(name, data)
      return next === undefined ? [] : [{ name, data: next }]
    })
    const sums = changed
      .map(({ name, data }) => `${createHash('sha256').update(data).digest('hex')}  ${name}\n`)
      .join('')
    return gzipSync(packTar([...changed, { name: 'SHA256SUMS', data: Buffer.from(sums) }], 0))
  }
  const cases: readonly [string, Buffer, string | RegExp][] = [
    ['an empty file', Buffer.alloc(0), 'failed to decompress snapshot: unexpected EOF'],
    ['text', Buffer.from('not a snapshot'), /^failed to decompress snapshot: /],
    [
      'an unrelated tar archive',
      gzipSync(packTar([{ name: 'x', data: Buffer.alloc(3) }], 0)),
      'failed to read snapshot file: meta.json is missing',
    ],
    ['a cut-off tar', gzipSync(gunzipSync(good).subarray(0, 1024)), 'failed to read snapshot file: unexpected EOF'],
    [
      'a newer format version',
      repacked((name, data) => (name === 'meta.json' ? Buffer.from('{"Version":2}') : data)),
      /unsupported format version 2; expected 1/,
    ],
    [
      'a state.bin from another program',
      repacked((name, data) => (name === 'state.bin' ? Buffer.from('\x82abc') : data)),
      'failed to read snapshot state: its state was written by neither muster nor Consul',
    ],
    [
      'a truncated record',
      repacked((name, data) => (name === 'state.bin' ? data.subarray(0, -1) : data)),
      'failed to read snapshot state: unexpected EOF',
    ],
    [
      'a truncated record header',
      repacked((name, data) => (name === 'state.bin' ? data.subarray(0, 12) : data)),
      'failed to read snapshot state: unexpected EOF',
    ],
  ]
  for (const [name, bytes, message] of cases)
    await t.rejects(readArchive(bytes, { limit }), { code: 'SNAPSHOT_INVALID', message }, name)
  const large = repacked((name, data) => (name === 'state.bin' ? Buffer.concat([data, Buffer.alloc(limit)]) : data))
  await t.rejects(readArchive(large, { limit }), {
    status: 413,
    message: `the snapshot has ${limit + 39} bytes of state, but this server has memory for ${limit}`,
  })
})

void t.test('an invalid snapshot archive is rejected without decompressing all of it', async t => {
  const huge = 64 * 1024 * 1024
  const about = Buffer.from('{"Version":1}')
  const state = (start: readonly Buffer[]): Buffer =>
    gzipSync(
      packTar(
        [
          { name: 'meta.json', data: about },
          { name: 'state.bin', data: Buffer.concat([...start, Buffer.alloc(huge)]) },
        ],
        0,
      ),
    )
  const magic = Buffer.from('MUSTER\x00\x01')
  const wide = Buffer.alloc(24)
  wide.writeUInt32BE(3)
  wide.writeUInt32BE(huge, 4)
  const cases: readonly [string, Buffer, RegExp][] = [
    ['zeros', gzipSync(Buffer.alloc(huge)), /meta\.json is missing/],
    ['a wrong first file', gzipSync(packTar([{ name: 'x', data: Buffer.alloc(huge) }], 0)), /meta\.json is missing/],
    [
      'a large first file',
      gzipSync(packTar([{ name: 'meta.json', data: Buffer.alloc(huge) }], 0)),
      /meta\.json is larger than/,
    ],
    ['a state of zeros', state([]), /written by neither muster nor Consul/],
    ['a state of empty records', state([magic]), /a record has no key/],
    ['an oversized record', state([magic, wide]), /a record is too large/],
    [
      'trailing data',
      gzipSync(Buffer.concat([gunzipSync(await archiveBytes({ meta, records: [] }, at)), Buffer.alloc(huge)])),
      /unexpected data after the last file/,
    ],
  ]
  for (const [name, compressed, message] of cases) {
    // Longer than what a stream buffers, which is 64 KiB from Node.js 22 on.
    const bytes = Buffer.concat([compressed, compressed, compressed, compressed])
    let inflated = 0
    let taken = 0
    const pieces = async function* (): AsyncGenerator<Buffer> {
      for (; taken < bytes.length; taken += 1024) yield await Promise.resolve(bytes.subarray(taken, taken + 1024))
    }
    await t.rejects(
      checkArchive(pieces(), {
        limit: 2 * huge,
        onInflated: count => {
          inflated = count
        },
      }),
      { code: 'SNAPSHOT_INVALID', message },
      name,
    )
    t.ok(inflated <= 256 * 1024, `${name}: ${inflated} bytes were decompressed of ${huge}`)
    t.ok(taken < bytes.length, `${name}: ${taken} bytes were read of ${bytes.length}`)
  }
})

void t.test('tar(1) unpacks a snapshot archive, and sha256sum verifies its files', async t => {
  const folder = temporaryDirectory(t)
  fs.writeFileSync(path.join(folder, 'x.snap'), await archiveBytes({ meta, records: [record('kv/a', 'one')] }, at))
  t.equal(
    execFileSync('tar', ['tzf', 'x.snap'], { cwd: folder, encoding: 'utf8' }),
    'meta.json\nstate.bin\nSHA256SUMS\n',
  )
  execFileSync('tar', ['xzf', 'x.snap'], { cwd: folder })
  t.equal(
    execFileSync('sha256sum', ['-c', 'SHA256SUMS'], { cwd: folder, encoding: 'utf8' }),
    'meta.json: OK\nstate.bin: OK\n',
  )
  t.equal(fs.statSync(path.join(folder, 'state.bin')).mode & 0o777, 0o600)
})

void t.test('a tar header holds a size of 8 GiB or more, in a form that tar(1) reads', t => {
  for (const size of [2 ** 33 - 1, 2 ** 33, 2 ** 40 + 1]) {
    const [input = Buffer.alloc(0)] = tarEntry('state.bin', size, [], 0)
    t.strictSame(readHeader(input), { name: 'state.bin', size })
    t.match(spawnSync('tar', ['tvf', '-'], { input, encoding: 'utf8' }).stdout, ` ${size} `)
  }
  t.end()
})

void t.test('an archive is encoded only as far as it is read', async t => {
  const value = randomBytes(300_000)
  const encoded = new Set<number>()
  const records = Array.from({ length: 200 }, (_, i) => ({
    key: `kv/${i}`,
    value,
    modified: 2,
    get created() {
      encoded.add(i)
      return 2
    },
  }))
  const archive = writeArchive({ meta, records }, at)
  await archive.next()
  await archive.return(undefined)
  t.ok(encoded.size < 20, `${encoded.size} records`)
})

void t.test('the test helper that unpacks tar files reads an archive written by tar(1)', t => {
  const folder = temporaryDirectory(t, { 'a.txt': 'one', 'sub': { 'b.txt': 'x'.repeat(600) } })
  execFileSync('tar', ['cf', 'x.tar', '--format=ustar', 'a.txt', 'sub'], { cwd: folder })
  t.strictSame(
    unpackTar(fs.readFileSync(path.join(folder, 'x.tar'))).map(({ name, data }) => [name, data.length]),
    [
      ['a.txt', 3],
      ['sub/b.txt', 600],
    ],
  )
  t.end()
})

void t.test('an object of a snapshot counts once, whatever records refer to it', t => {
  const keys = {
    KVS: ['kv/a', 'lock/a'],
    PreparedQuery: ['query/1', 'query-name/a'],
    ACLPolicy: ['acl-policy/1', 'acl-policy-name/a'],
    ACLRole: ['acl-role/1', 'acl-role-name/a'],
    ACLToken: ['acl-token/1', 'acl-claim/a', 'acl-claim/b'],
  }
  for (const [type, ofObject] of Object.entries(keys)) {
    const records = ofObject.map(key => record(key))
    t.strictSame(countRecords({ writer: 'muster', records }), [{ type, count: 1, size: ofObject.join('').length }])
  }
  t.end()
})

void t.test('snapshot records are counted by type and by key prefix', t => {
  const records = [
    record('node/n1', 'x'),
    record('service/n1/web', 'xx'),
    record('kv/app/a/1', 'v'),
    record('kv/app/a/2', 'v'),
    record('kv/app/b', 'v'),
    record('kv/z', ''),
    record('odd/1'),
  ]
  t.strictSame(countRecords({ writer: 'muster', records }), [
    { type: 'KVS', count: 4, size: 35 },
    { type: 'Register', count: 2, size: 24 },
    { type: 'Other', count: 1, size: 5 },
  ])
  t.strictSame(countKv({ writer: 'muster', records }, 2, ''), [
    { prefix: 'app/a', count: 2, size: 22 },
    { prefix: 'app/b', count: 1, size: 9 },
    { prefix: 'z', count: 1, size: 4 },
  ])
  t.strictSame(countKv({ writer: 'muster', records }, 1, 'app/'), [{ prefix: 'app', count: 3, size: 31 }])
  t.end()
})
