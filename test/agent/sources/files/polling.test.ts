import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { ConfigWatcher } from '../../../../src/agent/sources/files/watcher.js'
import { ConfigSource, type ConfigLoad } from '../../../../src/config/index.js'
import { FakeClock } from '../../../support/fake-clock.js'
import fc from '../../../support/fast-check.js'
import { needsSymlinks } from '../../../support/needs.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'
import { loadAtOnce } from '../../../config/at-once.js'

const names = ['v1/a.json', 'v1/b.json', 'v2/a.json', 'v2/e.json', 'target', 'main.json']
const edit = fc.oneof(
  fc.tuple(fc.constantFrom(...names, 'v1/.c.json', 'v1/d.yaml'), fc.constantFrom('file', 'nothing')),
  fc.tuple(fc.constantFrom(...names), fc.constantFrom('directory', '../target', '../v2', 'a.json')),
  fc.tuple(fc.constant('conf'), fc.constantFrom('v1', 'v2', 'nothing', 'target')),
)
const summary = ({ files, diagnostics }: ConfigLoad): readonly string[] =>
  [
    ...files.map(file => `${file.path} ${file.hash}`),
    ...diagnostics.map(({ at, severity }) => `${at?.file ?? ''} ${severity}`),
  ].sort()

/** Each edit replaces a name with a file, a directory, nothing, or a link to the given target. */
async function run(directory: string, rounds: readonly (readonly (readonly [string, string])[])[]): Promise<void> {
  let size = 0
  const replace = (name: string, kind: string): void => {
    const file = path.join(directory, name)
    const stats = fs.lstatSync(file, { throwIfNoEntry: false })
    if (stats?.isDirectory() === true) fs.rmdirSync(file)
    else if (stats !== undefined) fs.unlinkSync(file)
    if (kind === 'file') fs.writeFileSync(file, `{}${' '.repeat(size++)}`)
    else if (kind === 'directory') fs.mkdirSync(file)
    else if (kind !== 'nothing') fs.symlinkSync(kind, file)
  }
  for (const name of ['v1', 'v2']) replace(name, 'directory')
  for (const name of ['v1/a.json', 'main.json']) replace(name, 'file')
  replace('conf', 'v1')
  const paths = ['conf', 'main.json'].map(name => path.join(directory, name))
  const flags = { values: new Map(), positional: [] }
  const source = new ConfigSource({ paths, flags, hostname: 'h', lastGood: { all: () => [], set: () => undefined } })
  const clock = new FakeClock()
  const watchDirectory = () => ({ ready: Promise.resolve(), close: () => Promise.resolve() })
  let load = source.start()
  const deps = { source, configPaths: paths, readsAnyName: false, clock, log: new RecordingLog(), watchDirectory }
  const watcher = new ConfigWatcher(
    deps,
    changed => (load = loadAtOnce(source, { cause: 'file-event', changed, now: clock.monotonic() })),
  )
  await watcher.start()
  for (const edits of rounds) {
    for (const [name, kind] of edits) replace(name, kind)
    await clock.advance(2500)
    const settled = load
    await clock.advance(1500)
    assert.ok(load === settled, 'the watcher reports a difference that was loaded')
  }
  await watcher.close()
  assert.deepEqual(
    summary(load),
    summary(loadAtOnce(source, { cause: 'file-event', changed: new Set([directory]), now: clock.monotonic() })),
  )
}

t.test('without file events, polling finds every change and then stays quiet', needsSymlinks, async t => {
  const parent = temporaryDirectory(t)
  const rounds = fc.array(fc.array(edit, { minLength: 1, maxLength: 3 }))
  const property = fc.asyncProperty(rounds, edits => run(fs.mkdtempSync(path.join(parent, 'run')), edits))
  await t.resolves(fc.assert(property, { numRuns: 30, includeErrorInReport: true }))
})
