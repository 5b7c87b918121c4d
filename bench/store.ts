import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { open } from 'lmdb'
import { openLmdbStore } from '../src/store/index.js'
import { row } from './support/row.js'

/** The store and the baseline alternate, so that a slow disk affects both. */
const roundMs = 600
const rounds = 3

const inFlight = [1, 64, 1000]
/** About the size of a service record, in bytes. */
const valueSize = 200

type Put = (caller: number, number: number) => Promise<unknown>

/** Measures durable single puts per second through Store.commit, against equally durable puts with the lmdb package. */
export async function run(): Promise<void> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  const value = Buffer.alloc(valueSize, 'v')
  const store = await openLmdbStore({ directory: path.join(directory, 'ours') })
  const bare = open({
    path: path.join(directory, 'bare'),
    noSubdir: false,
    encoding: 'binary',
    keyEncoding: 'binary',
    overlappingSync: false,
  })
  const ours: Put = (caller, number) =>
    store.commit({ when: [], then: [{ kind: 'put', key: `kv/${caller}/${number % 200}`, value }] })
  const limit: Put = (caller, number) => bare.put(Buffer.from(`kv/${caller}/${number % 200}`), value)
  try {
    for (const callers of inFlight) {
      const counts = { ours: 0, limit: 0 }
      for (let round = 0; round < rounds; round++) {
        counts.ours += await countPuts(callers, ours)
        counts.limit += await countPuts(callers, limit)
      }
      const rate = (count: number): string => `${Math.round((count * 1000) / roundMs / rounds).toLocaleString('en')}/s`
      const share = `${Math.round((100 * counts.ours) / counts.limit)}%`
      row(
        'store',
        `durable put, ${callers} in flight`,
        rate(counts.ours),
        `bare lmdb ${rate(counts.limit)} (${share})${callers === 64 ? '; goal >= 25,000' : ''}`,
      )
    }
  } finally {
    await store.close()
    await bare.close()
    fs.rmSync(directory, { recursive: true, force: true })
  }
}

/** Counts the puts that `callers` concurrent loops complete in one round. */
async function countPuts(callers: number, put: Put): Promise<number> {
  const end = performance.now() + roundMs
  let count = 0
  await Promise.all(
    Array.from({ length: callers }, async (_, caller) => {
      for (let number = 0; performance.now() < end; number++) {
        await put(caller, number)
        count++
      }
    }),
  )
  return count
}
