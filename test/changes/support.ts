import type { Test } from 'tap'
import type { Catalog } from '../../src/catalog/index.js'
import {
  ChangeLog,
  ChangeReader,
  ChangeRecorder,
  MemoryStorage,
  type ChangeLogSettings,
} from '../../src/changes/index.js'
import type { ChangeStorage } from '../../src/changes/storage.js'
import { systemClock, type Clock } from '../../src/lib/async/clock.js'
import { noSecrets, type SecretMask } from '../../src/lib/text/secret-values.js'
import type { ChangeEntry } from '../../src/model/changes.js'
import { RecordingLog } from '../support/recording-log.js'
import { RecordingMetrics } from '../support/recording-metrics.js'

interface Options extends Partial<ChangeLogSettings> {
  readonly storage?: ChangeStorage
  readonly clock?: Clock
  readonly server?: string
  readonly wasServer?: boolean
  readonly secrets?: SecretMask
}

const day = 86_400_000

export function startChangeLog(options: Options = {}) {
  const { storage = new MemoryStorage(), clock = systemClock, server = 'n1', wasServer = false } = options
  const settings = { enabled: true, maxBytes: 100_000_000, maxAge: 7 * day, keyPrefixes: [], ...options }
  const log = new RecordingLog()
  const metrics = new RecordingMetrics()
  const changeLog = new ChangeLog({ storage, settings, server, clock, log, metrics })
  changeLog.start(Promise.resolve(wasServer))
  const reader = new ChangeReader({ storage, changeLog, server, nodeId: server, clock })
  const all = {
    since: 0,
    until: Infinity,
    cursor: '',
    limit: 100_000,
    caller: '',
    withCopies: false,
    timeout: Infinity,
  }
  const read = (query: Partial<Parameters<ChangeReader['read']>[0]> = {}) =>
    reader.read({ ...all, mayMatch: () => true, matches: () => true, ...query }, new AbortController().signal)
  const entries = async (): Promise<readonly ChangeEntry[]> => (await read()).entries
  return { changeLog, reader, log, metrics, read, entries }
}

/** Records the commits of a catalog until the test ends. */
export function recordCommits(t: Test, catalog: Catalog, options: Options = {}) {
  const started = startChangeLog(options)
  const { changeLog, log } = started
  const { clock = systemClock, server = 'n1', secrets = noSecrets } = options
  const recorder = new ChangeRecorder({ changeLog, catalog, server, secrets, clock, log })
  catalog.observeCommits(recorder.observe)
  t.teardown(() => changeLog.close())
  return { ...started, recorder }
}
