import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import t from 'tap'
import { openLmdbStore } from '../../src/store/index.js'
import { builtProgram } from '../support/built-program.js'
import { propertyRuns } from '../support/property-runs.js'
import { newRandom } from '../support/seeded.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { always, put } from './suite.js'

const writer = builtProgram('test/store/crash-writer')

/** Kills a writer after `enough` acknowledged writes, and returns the revision of each write that it reported. */
async function runAndKill(directory: string, round: number, enough: number): Promise<Map<string, number>> {
  const child = spawn(process.execPath, [writer, directory, `${round}`], { stdio: ['ignore', 'pipe', 'inherit'] })
  const exit = once(child, 'exit')
  const acknowledged = new Map<string, number>()
  for await (const line of createInterface({ input: child.stdout })) {
    const [name, revision] = line.split(' ')
    // The kill may truncate the last line.
    if (name !== undefined && revision !== undefined && /^\d+$/.test(revision)) acknowledged.set(name, Number(revision))
    if (acknowledged.size === enough) child.kill('SIGKILL')
  }
  t.strictSame(await exit, [null, 'SIGKILL'])
  return acknowledged
}

void t.test('LMDB writes that were acknowledged before a SIGKILL survive it', async t => {
  const directory = temporaryDirectory(t)
  const all = new Map<string, number>()
  const random = newRandom()
  for (let round = 0; round < propertyRuns(6); round++) {
    const acknowledged = await runAndKill(directory, round, 1 + Math.floor(random() * 3000))
    for (const [name, revision] of acknowledged) all.set(name, revision)
    const newest = Math.max(...acknowledged.values())

    const store = await openLmdbStore({ directory })
    const { entries, revision } = await store.load()
    const modified = new Map<string, number>(entries.map(entry => [entry.key, entry.modified]))
    t.strictSame(
      [...all].filter(([name, at]) => modified.get(`left/${name}`) !== at),
      [],
      'each acknowledged write is stored at its revision',
    )
    const lefts = entries.filter(({ key }) => key.startsWith('left/'))
    t.strictSame(
      lefts.filter(({ key, modified: at }) => modified.get(key.replace('left', 'right')) !== at),
      [],
      'no transaction is partly stored',
    )
    t.equal(entries.filter(({ key }) => key.startsWith('right/')).length, lefts.length)
    t.ok(revision >= newest, `revision ${revision} does not fall behind ${newest}`)
    t.strictSame(await store.commit(always(put('after'))), { ok: true, revision: revision + 1 }, 'revisions continue')
    await store.close()
  }
})
