import t from 'tap'
import type { ReloadReport } from '../../../../src/agent/index.js'
import { RecentReloads } from '../../../../src/agent/sources/files/recent-reloads.js'
import type { DeclaredChange } from '../../../../src/config/index.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { service } from '../../definitions.js'

const declared = { definition: service('web'), origin: { file: 'web.json', line: 1, column: 1 } }
const change: DeclaredChange = { kind: 'service', op: 'add', id: 'web', declared }

const report = (number: number, changes: number, rest: Partial<ReloadReport> = {}): ReloadReport => ({
  number,
  cause: 'file',
  at: 0,
  took: 0,
  outcome: 'applied',
  changes: Array.from({ length: changes }, () => change),
  settings: [],
  needsRestart: [],
  diagnostics: [],
  files: [],
  removalsWait: [],
  ...rest,
})

t.test('automatic reloads that changed something are retained for a minute, up to 10,000 changes', async t => {
  const clock = new FakeClock()
  const recent = new RecentReloads(clock)
  const numbers = () => recent.automatic.map(({ number }) => number)
  recent.add(report(1, 1))
  await clock.advance(30_000)
  recent.add(report(2, 0))
  recent.add(report(3, 1, { cause: 'api' }))
  recent.add(report(4, 0, { settings: ['log_level'] }))
  t.strictSame(numbers(), [1, 4])
  await clock.advance(30_000)
  t.strictSame(numbers(), [4])
  recent.add(report(5, 9999))
  t.strictSame(numbers(), [4, 5])
  recent.add(report(6, 20_000))
  t.strictSame(numbers(), [6])
})
