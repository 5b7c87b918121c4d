import t from 'tap'
import type { ReloadReport } from '../../../../src/agent/api.js'
import { ReloadLog } from '../../../../src/agent/sources/files/reload-log.js'
import type { Diagnostic } from '../../../../src/config/index.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { RecordingMetrics } from '../../../support/recording-metrics.js'

const finding = (severity: 'error' | 'warning', file: string, line: number, message: string): Diagnostic => ({
  severity,
  code: 'some-code',
  at: { file, line, column: 1 },
  message,
})

function open(): {
  record: (
    cause: ReloadReport['cause'],
    diagnostics: readonly Diagnostic[],
    files?: readonly string[],
  ) => readonly string[]
} {
  const log = new RecordingLog()
  const reloads = new ReloadLog(log, new RecordingMetrics(), new FakeClock())
  return {
    record(cause, diagnostics, files = ['a', 'b']) {
      const before = log.lines.length
      const outcome = diagnostics.some(({ severity }) => severity === 'error') ? 'partly' : 'applied'
      reloads.record(
        {
          number: 1,
          cause,
          outcome,
          at: 0,
          took: 0,
          changes: [],
          settings: [],
          needsRestart: [],
          removalsWait: [],
          files: [],
          diagnostics,
        },
        {
          services: 0,
          checks: 0,
          files: files.map(path => ({ path })),
        },
      )
      return log.lines
        .slice(before)
        .map(({ level, message, fields: { file, at } }) =>
          `${level} ${message} ${[file, at].filter(text => typeof text === 'string').join('')}`.trim(),
        )
        .filter(line => !line.includes('loaded'))
    },
  }
}

t.test('a config warning is logged once when it appears and once when it is resolved', t => {
  const { record } = open()
  t.strictSame(record('start', [finding('warning', 'a', 1, 'odd')]), ['warn configuration warning a:1:1'])
  for (const cause of ['file', 'signal', 'api'] as const)
    t.strictSame(record(cause, [finding('warning', 'a', 3, 'odd')]), [], `${cause}, two lines further down`)
  t.strictSame(record('file', [finding('warning', 'a', 3, 'odd'), finding('warning', 'b', 1, 'odd')]), [
    'warn configuration warning b:1:1',
  ])
  t.strictSame(record('signal', [finding('warning', 'b', 1, 'odd')]), ['info configuration warning resolved a:3:1'])
  t.strictSame(record('file', [finding('warning', 'b', 1, 'odd'), finding('warning', 'a', 3, 'odd')]), [
    'warn configuration warning a:3:1',
  ])
  t.end()
})

t.test('a config error is logged when it appears, on each explicit reload, and when it is resolved', t => {
  const { record } = open()
  const first = finding('error', 'a', 1, 'bad')
  const second = finding('error', 'a', 2, 'worse')
  t.strictSame(record('start', [first, second]), ['error configuration error a:1:1', 'error configuration error a:2:1'])
  t.strictSame(record('file', [first, second]), [])
  t.strictSame(record('api', [first]), ['error configuration error a:1:1'])
  t.strictSame(record('file', []), ['info configuration error resolved a'])
  t.strictSame(record('api', []), [])
  t.strictSame(record('file', [first]), ['error configuration error a:1:1'])
  t.strictSame(record('file', [], ['b']), ['info configuration error resolved: the file was removed a'])
  t.end()
})

t.test('the reload log omits empty lists, and shows a setting whose value is empty as "none"', async t => {
  const log = new RecordingLog()
  const needsRestart = [{ key: 'log_file', running: 'x.log', written: '' }]
  const empty = { changes: [], settings: [], removalsWait: [], files: [], diagnostics: [] }
  new ReloadLog(log, new RecordingMetrics(), new FakeClock()).record(
    { number: 1, cause: 'api', outcome: 'applied', at: 0, took: 0, needsRestart, ...empty },
    { services: 0, checks: 0, files: [] },
  )
  t.hasStrict(log.lines[0]?.fields, { running: 'x.log', written: 'none' })
  t.notOk(Object.hasOwn(log.lines[1]?.fields ?? {}, 'settings'))
})

t.test('many warnings are summarized, and do not hide an error', async t => {
  const warnings = Array.from({ length: 200 }, (_, at) => finding('warning', `w${at}`, 1, 'odd'))
  const lines = open().record('file', [...warnings, finding('error', 'a', 1, 'wrong')])
  const shown = lines.filter(line => !line.startsWith('debug'))
  t.strictSame([shown.length, shown.at(-1)], [51, 'error configuration error a:1:1'])
})
