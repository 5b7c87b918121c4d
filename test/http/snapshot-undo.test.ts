import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { initializeClusterId } from '../../src/catalog/index.js'
import type { ChangeEntry } from '../../src/model/changes.js'
import { uuid } from '../catalog/samples.js'
import { assertPrivateMode } from '../support/file-mode.js'
import { commandLine } from '../support/command-line.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { serve } from './support/serve.js'

async function openServer(t: Test, clusterId?: string) {
  const dataDir = temporaryDirectory(t)
  const folder = path.join(dataDir, 'before-restore')
  const served = await serve(t, { dataDir })
  const { catalog, get, put } = served
  if (clusterId !== undefined) await catalog.execute(initializeClusterId(clusterId))
  await put('/v1/kv/a', 'saved')
  const snapshot = (await get('/v1/snapshot')).bytes
  const restore = catalog.restore.bind(catalog)
  return {
    ...served,
    folder,
    snapshot,
    value: async () => (await get('/v1/kv/a?raw')).body,
    copies: () =>
      fs
        .readdirSync(folder)
        .map(name => Number.parseInt(name, 10))
        .sort((a, b) => a - b),
    /** Sets the key, restores an archive, and returns the notes. */
    replace: async (value: string, archive = snapshot, query = '') => {
      await put('/v1/kv/a', value)
      const { headers } = await put(`/v1/snapshot${query}`, archive)
      return String(headers['x-muster-warning'] ?? headers['x-muster-hint'] ?? '')
    },
    interrupt: (isOn: boolean) => {
      const afterChanges = () => Promise.reject(new Error('the disk fails'))
      catalog.restore = isOn ? (entries, options) => restore(entries, { ...options, afterChanges }) : restore
    },
  }
}

/** Runs the first command of a message, without an address of its own. */
const runPrinted = (message: string) => commandLine(/"muster (.+?)"/.exec(message)?.[1]?.split(' ') ?? [])

void t.test('a restore saves a private copy, retains two, and deletes none that it reads', async t => {
  const { replace, value, copies, folder, port } = await openServer(t, uuid('a'))
  const first = await replace('first')
  const file = path.join(folder, fs.readdirSync(folder).join())
  t.equal(
    first,
    `to go back to the previous state, run "muster snapshot restore -http-addr=127.0.0.1:${port} ${file}" on n1`,
  )
  assertPrivateMode(t, file)
  await replace('second')
  t.match(await runPrinted(first), { code: 0 })
  t.strictSame([await value(), copies()], ['first', [1, 2, 3]])
  await replace('third')
  t.strictSame(copies(), [3, 4])
})

void t.test(
  'the copy from before interrupted restores stays until one succeeds, and only that is logged as restored',
  async t => {
    const { replace, interrupt, value, copies, get } = await openServer(t, uuid('a'))
    interrupt(true)
    const hints = []
    for (const state of ['whole', 'mixed', 'mixed', 'mixed']) hints.push(await replace(state))
    t.strictSame([copies(), new Set(hints).size], [[1, 3, 4], 1])
    interrupt(false)
    t.match(await runPrinted(hints.join()), { code: 0, err: /^ {2}note: the previous state was a mix/ })
    t.equal(await value(), 'whole')
    await replace('later')
    t.strictSame(copies(), [5, 6])
    const { Changes } = JSON.parse((await get('/v1/changes')).body) as { Changes: ChangeEntry[] }
    t.equal(
      Changes.filter(({ Kind }) => Kind === 'snapshot')
        .map(({ Action }) => Action)
        .join(' '),
      `${'started failed '.repeat(4)}started restored started restored`,
    )
  },
)

for (const clusterId of [uuid('a'), undefined])
  void t.test(`going back takes away the ID of the other cluster; the previous ID: ${clusterId ?? 'none'}`, async t => {
    const other = await openServer(t, uuid('b'))
    const { replace, value, catalog } = await openServer(t, clusterId)
    const notes = await replace('mine', other.snapshot)
    t.strictSame([catalog.clusterId.get(), notes.includes('restore -acl ')], [uuid('b'), true])
    t.match(await runPrinted(notes), { code: 0 })
    t.equal(await value(), 'mine')
    t.match(catalog.clusterId.get(), clusterId ?? /^[\da-f-]{36}$/)
    t.not(catalog.clusterId.get(), uuid('b'))
  })

void t.test('a restore whose copy cannot be saved needs no-copy', async t => {
  const { replace, value, folder, snapshot } = await openServer(t, uuid('a'))
  fs.writeFileSync(folder, '')
  t.match(await replace('live'), 'restore with -no-copy')
  t.equal(await value(), 'live')
  t.equal(await replace('live', snapshot, '?no-copy'), '')
  t.equal(await value(), 'saved')
})
