import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, readdirSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { open } from 'lmdb'
import t from 'tap'
import { MusterError } from '../../../src/lib/errors.js'
import { openLmdbStore } from '../../../src/store/index.js'
import { putOwner, type Database } from '../../../src/store/lmdb/format.js'
import { builtProgram } from '../../support/built-program.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { always, put } from '../suite.js'

const opening = builtProgram('test/store/opening-program')

void t.test("opening an LMDB store that is in use fails with its owner's PID, until that process dies", async t => {
  const directory = temporaryDirectory(t)
  const store = await openLmdbStore({ directory })
  await t.rejects(openLmdbStore({ directory }), {
    code: 'STORE_LOCKED',
    message: new RegExp(`process ${process.pid}`),
    hint: /-data-dir/,
  })
  await store.commit(always(put('still', 'works')))
  await store.close()

  const child = spawn(process.execPath, [builtProgram('test/store/crash-writer'), directory, 'r'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const exit = once(child, 'exit')
  await once(child.stdout, 'data')
  await t.rejects(openLmdbStore({ directory }), {
    code: 'STORE_LOCKED',
    message: new RegExp(`process ${child.pid ?? 'none'}`),
  })
  child.kill('SIGKILL')
  await exit
  const again = await openLmdbStore({ directory })
  t.ok(
    (await again.load()).entries.some(({ key }) => key === 'still'),
    'the store opens after its owner died',
  )
  await again.close()
})

void t.test('an LMDB store rejects writes after another process has taken over its directory', async t => {
  const directory = temporaryDirectory(t)
  const store = await openLmdbStore({ directory })
  const intruder: Database = open({
    path: directory,
    noSubdir: false,
    encoding: 'binary',
    keyEncoding: 'binary',
    overlappingSync: false,
  })
  intruder.transactionSync(() => {
    putOwner(intruder, { pid: 4711, token: 'another' })
  })
  const records = (): string[] => {
    intruder.resetReadTxn()
    return [...intruder.getRange()].map(({ key, value }) => `${key.toString()} ${value.toString('hex')}`)
  }
  const taken = records()
  await t.rejects(store.commit(always(put('a'))), { code: 'STORE_LOCKED', message: /4711/ })
  t.equal((await store.status()).writable, false)
  await store.close()
  t.strictSame(records(), taken, 'neither the write nor the close changed the database')
  await intruder.close()
})

void t.test('an LMDB store with an unknown format is rejected', async t => {
  for (const [key, value, found] of [
    ['mformat', 'muster-store-99', 'muster-store-99'],
    ['other', 'x', 'of another program'],
  ] as const) {
    const directory = temporaryDirectory(t)
    const foreign = open({ path: directory, noSubdir: false, encoding: 'binary', keyEncoding: 'binary' })
    await foreign.put(Buffer.from(key), Buffer.from(value))
    await foreign.close()
    await t.rejects(openLmdbStore({ directory }), { code: 'STORE_FORMAT', message: new RegExp(found) })
  }
})

void t.test('opening a damaged LMDB file reports an error instead of crashing the process', async t => {
  const fill = async (directory: string): Promise<void> => {
    const store = await openLmdbStore({ directory })
    await Promise.all(Array.from({ length: 2000 }, (_, i) => store.commit(always(put(`key/${i}`, 'v'.repeat(200))))))
    await store.close()
  }
  const damages: Record<string, (file: string) => void> = {
    'not a database': file => {
      writeFileSync(file, 'x'.repeat(100_000))
    },
    'cut short': file => {
      truncateSync(file, 3 * 4096)
    },
    'a record overwritten': file => {
      const bytes = readFileSync(file)
      for (let at = bytes.indexOf('kkey/'); at >= 0; at = bytes.indexOf('kkey/', at + 1))
        bytes.fill(0xee, at + 5, at + 60)
      writeFileSync(file, bytes)
    },
  }
  for (const [name, damage] of Object.entries(damages)) {
    const directory = temporaryDirectory(t)
    await fill(directory)
    damage(join(directory, 'data.mdb'))
    // Use a child process, so that a crash does not end the test run.
    const { stdout, status, signal } = spawnSync(process.execPath, [opening, directory], { encoding: 'utf8' })
    t.match(
      { stdout, status, signal },
      { stdout: /^STORE_FAILED .*(damaged|cannot open)/, status: 0, signal: null },
      name,
    )
  }
})

void t.test('opening an LMDB store at a path that is not a directory fails with a hint', async t => {
  const directory = temporaryDirectory(t)
  writeFileSync(join(directory, 'file'), '')
  await t.rejects(openLmdbStore({ directory: join(directory, 'file') }), {
    code: 'STORE_FAILED',
    hint: /must be a directory/,
  })
  await t.rejects(openLmdbStore({ directory: join(directory, 'file/below') }), MusterError)
})

void t.test('creating an LMDB store on a full disk fails with STORE_FULL instead of crashing the process', t => {
  const directory = join(temporaryDirectory(t), 'new')
  const { stdout, status, signal } = spawnSync(
    'bash',
    ['-c', 'trap "" XFSZ; ulimit -f 16; unset NODE_OPTIONS; exec "$@"', 'bash', process.execPath, opening, directory],
    { encoding: 'utf8' },
  )
  t.match({ stdout, status, signal }, { stdout: /^STORE_FULL .*free space/, status: 0, signal: null })
  t.strictSame(readdirSync(directory), [], 'nothing is left behind')
  t.end()
})

void t.test('on a full disk, LMDB commits fail atomically, nothing is lost, and writes resume after deletes', t => {
  const directory = temporaryDirectory(t)
  // The file size limit, in KiB, simulates a full disk: the same write call fails.
  // NODE_OPTIONS is unset because the test runner's preloaded code would exit on SIGXFSZ.
  const { stdout, status } = spawnSync(
    'bash',
    [
      '-c',
      'trap "" XFSZ; ulimit -f 4096; unset NODE_OPTIONS; exec "$@"',
      'bash',
      process.execPath,
      builtProgram('test/store/full-writer'),
      directory,
    ],
    { encoding: 'utf8' },
  )
  t.equal(status, 0)
  const found = JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as Record<string, unknown>
  t.match(found, {
    reports: ['STORE_FULL'],
    alternating: [false, true, false],
    codes: ['STORE_FULL'],
    hints: [/free space/],
    same: true,
    writable: false,
  })
  t.equal((found.reports as readonly unknown[]).length, 1, 'the error is reported once')
  t.ok(Number(found.acknowledged) > 100)
  t.equal(found.present, found.acknowledged, 'exactly the acknowledged writes are stored')
  t.equal(found.deletion, Number(found.revision) + 1)
  t.equal(found.later, Number(found.revision) + 2)
  t.end()
})
