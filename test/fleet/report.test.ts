import t from 'tap'
import { ProblemList } from '../../src/app/problems/problem-list.js'
import { ProblemSummarizer, readProblemReport, ReportTable } from '../../src/fleet/index.js'
import type { Problem } from '../../src/lib/problem.js'
import { SecretValues } from '../../src/lib/text/secret-values.js'
import { FakeClock } from '../support/fake-clock.js'
import { RecordingMetrics } from '../support/recording-metrics.js'

const problem = (subject: string, more: Partial<Problem> = {}): Problem => ({
  code: 'config-error',
  subject,
  cause: 'file contents',
  remedy: 'file contents',
  ...more,
})
const services = (names: readonly string[]) => () => ({
  requires: names.map(name => ({ resource: 'service' as const, name })),
})
const numbered = (count: number, prefix = '') => Array.from({ length: count }, (_, i) => `${prefix}${i}`)

t.test('a report has no secret and no file contents, and a source that fails yields none', async t => {
  const secrets = new SecretValues()
  secrets.add('hunter2-hunter2')
  const list = new ProblemList(new RecordingMetrics(), secrets)
  list.add(() => [problem('/etc/hunter2-hunter2', { visibility: services(['hunter2-hunter2']) })])
  const report = list.report(new FakeClock())
  t.match(report?.problems, [{ subject: '/etc/<hidden>', requires: [{ resource: 'service', isPrefix: true }] }])
  t.notMatch(JSON.stringify(report), /hunter2|file contents/)
  list.add(() => {
    throw new Error('bug')
  })
  t.equal(list.report(new FakeClock()), undefined)
})

t.test('a report is bounded, and many problems of one kind hide no other kind', async t => {
  const visibility = services(numbered(5000))
  const all = numbered(3000, 'x'.repeat(1000)).map(subject => problem(subject, { visibility }))
  const report = new ProblemSummarizer().summarize(
    [...all, problem('/data', { code: 'disk-full' })],
    String,
    new FakeClock(),
  )
  t.match(report, { isTruncated: true, problems: [{ code: 'config-error' }, { code: 'disk-full' }] })
  t.ok(JSON.stringify(report).length < 4200)
  const sent: unknown = JSON.parse(JSON.stringify(report))
  t.strictSame(readProblemReport(sent), sent, 'a server accepts all of it')
})

t.test('the errors of one file are one problem, whose age counts from its first report', async t => {
  const summarizer = new ProblemSummarizer()
  const clock = new FakeClock()
  const ages = (lines: readonly number[], at: number) => {
    clock.stall(at - clock.monotonic())
    const problems = lines.map(line => problem(`a:${line}`, { at: { file: 'a', line } }))
    return summarizer.summarize(problems, String, clock).problems.map(({ age }) => age)
  }
  t.strictSame([ages([1, 2], 0), ages([2], 50), ages([], 60), ages([1], 70)], [[0], [50], [], [0]])
})

t.test('a server bounds the report of an agent, and never takes an invalid one for an empty one', async t => {
  const valid = { code: 'of-a-later-release', isError: false, subject: 's', age: 1, requires: [] }
  for (const value of [undefined, 'x', {}, { problems: [null] }, { problems: [valid, { ...valid, requires: 1 }] }])
    t.equal(readProblemReport(value), undefined)
  t.equal(readProblemReport({ problems: numbered(500).map(() => valid) })?.problems.length, 20)
  t.strictSame(readProblemReport({ problems: [{ ...valid, subject: 'x'.repeat(5000) }] }), {
    problems: [],
    isTruncated: true,
  })
  t.match(readProblemReport({ problems: [{ ...valid, requires: [{ resource: 'later', name: '' }] }] }), {
    problems: [{ requires: [{ resource: 'secrets' }] }],
  })
})

t.test('a report expires, and a heartbeat without a report removes the previous one', async t => {
  const clock = new FakeClock()
  const table = new ReportTable(clock)
  const report = { problems: [], isTruncated: false }
  for (const id of ['a', 'b']) table.set(id, report, 6000)
  await clock.advance(5000)
  table.set('b', undefined, 6000)
  t.strictSame(table.list(), [{ id: 'a', age: 5000, report }])
  await clock.advance(1000)
  t.strictSame(table.list(), [])
})

t.test('a problem goes on aging after the clock is set back', async t => {
  const summarizer = new ProblemSummarizer()
  const clock = new FakeClock()
  const problems = [problem('a'), problem('b', { since: clock.now() })]
  const ages = () => summarizer.summarize(problems, String, clock).problems.map(({ age }) => age)
  ages()
  clock.jump(-86_400_000)
  await clock.advance(5000)
  t.strictSame(ages(), [5000, 5000])
})
